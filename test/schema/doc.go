// Package schema lets Schemathesis send generated requests to a server on this machine, and holds the answers to
// /api/v1/openapi.json. It also runs the clients that generators make of that document.
package schema
