// Package partition makes one TCP connection of a test lose its packets. It works on Linux only.
package partition
