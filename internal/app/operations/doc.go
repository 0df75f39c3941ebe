// Package operations lets the command line, the routes below /admin/ and the console treat all broker groups as one.
//
// An Operation is work on one broker. It runs in the process if the broker is the server's own, and otherwise travels as
// a request to the broker's remoting port, under that port's users and TLS (server.go, stream.go).
//
// A View is the cluster for the time of one request. It finds each group's master (cluster.go), runs an operation on all
// of them and merges the results. It names the groups that it had to leave out, and its user must pass those on.
//
// With several groups, the ID of a message ends in "@" and its group's name, and a job has the same number on every
// group. With one group, both are what that broker calls them.
package operations
