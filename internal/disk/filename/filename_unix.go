//go:build unix

package filename

func toDisk(name string) string { return name }

func fromDisk(name string) string { return name }
