// Package testapi tests the shipped binary's HTTP test API. It validates every request and response against
// internal/app/httpapi/openapi.yaml.
package testapi
