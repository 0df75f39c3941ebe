// Package pages asks the operating system about the memory behind a slice of a mapped file.
package pages
