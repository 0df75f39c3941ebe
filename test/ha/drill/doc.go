// Package drill follows the runbooks that can lose data, each from its real failure. The commands come from the pages,
// the servers are those of the replication guide, and an application on the official Go client runs throughout.
package drill
