// Package replica (internal to WheelMQ) decides whether a broker is master or slave, and carries out the changes
// between the two.
//
// A Member holds the mechanics: it leads or follows with package ha, hands over, and refuses what its role forbids. A
// policy chooses the role: an operator's commands (manual) or a controller's elections (elected).
//
// A promotion happens in the running broker. Every other change reopens it, so the services have one recovery path.
// The Member outlives the reopening. The Member of a lone broker runs nothing until a slave asks for it.
package replica
