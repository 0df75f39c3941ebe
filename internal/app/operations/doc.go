// Package operations has the table of the operators' actions, and lets each action treat all broker groups as one.
//
// An Action is one thing that an operator can ask for (action.go). Its row stands beside its work, as in purge.go. The routes
// below /admin/ and /test/ are a loop over the table. Commands and the console name a row, and keep only their words. Bind
// reads the input of all three (input.go), and KindOf gives an error its status, its exit code and its page (kind.go).
//
// An Operation is work on one broker. It runs in the process if the broker is the server's own, and otherwise travels as
// a request to the broker's remoting port, under that port's users and TLS (server.go, stream.go).
//
// A View is the cluster for the time of one request. The view finds each group's master (cluster.go). An action runs
// operations on these masters and merges the results.
//
// Invariants:
//   - Each group has answered, or lacks the object, or is named in View.LeftOut. The view's user passes LeftOut on.
//   - An object counts as missing only if no group is left out. Otherwise the error wraps ErrLeftOut.
//   - The name and the JSON members of an Operation never change, because a cluster may mix versions.
//
// Example: a purge meets the groups a, b, c and d. The group a drops 1 message, b lacks the topic, c is down, and d drops
// 10. The result is 11 messages, with c in LeftOut. The route answers 200, and the command exits with 9.
//
// With several groups, the ID of a message ends in "@" and its group's name, and a job has the same number on every
// group. With one group, the ID and the number are the broker's own.
package operations
