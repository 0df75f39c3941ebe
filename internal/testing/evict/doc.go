// Package evict takes a running store's files out of memory, for tests of reads from the disk. It works on Linux only.
package evict
