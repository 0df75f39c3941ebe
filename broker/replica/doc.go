// Package replica decides whether a broker is master or slave, and carries out the changes between the two.
package replica
