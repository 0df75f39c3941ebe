//go:build !linux

package archive

func yieldCPU() {}
