package pages

// Package unix has no function for mincore, and its numbers for macOS are deprecated.
const sysMincore, sysMadvise = 78, 75
