package clock

import (
	"crypto/rand"
	"os"
)

// readLabBootID reads the file boot-id in place of the kernel's. A power cut removes it.
func readLabBootID(string) ([]byte, error) {
	if id, err := os.ReadFile("boot-id"); err == nil {
		return id, nil
	}
	id := []byte(rand.Text())
	return id, os.WriteFile("boot-id", id, 0o600)
}
