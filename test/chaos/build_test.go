package chaos

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/test/ha/lab"
	"github.com/wheelmq/wheelmq/test/peer"
)

// The binaries are built with overlays, so that the product holds neither a clock to step nor a fault to switch on.
const (
	soundEnv   = "WHEELMQ_BIN"
	plantedEnv = "WHEELMQ_PLANTED_BIN"
)

// The planted fault makes a master acknowledge before its slaves have the message.
const (
	plantedFile = "internal/quorum/quorum.go"
	soundLine   = "q.confirmed = max(q.confirmed, held)"
	plantedLine = "q.confirmed = max(end, held)"
)

func TestMain(m *testing.M) { lab.Main(m, buildBinaries) }

func root() string { return filepath.Dir(peer.ModuleDir()) }

func buildBinaries() error {
	wall, err := os.ReadFile("testdata/wall.go")
	if err != nil {
		return err
	}
	files := map[string]string{"cmd/wheelmq/wall.go": string(wall)}
	if err := build(soundEnv, files); err != nil || !*plant {
		return err
	}
	if files[plantedFile], err = plantedSource(); err != nil {
		return err
	}
	return build(plantedEnv, files)
}

func plantedSource() (string, error) {
	source, err := os.ReadFile(filepath.Join(root(), plantedFile))
	if err == nil && strings.Count(string(source), soundLine) != 1 {
		err = fmt.Errorf("%s does not hold %q once: move the planted fault", plantedFile, soundLine)
	}
	return strings.Replace(string(source), soundLine, plantedLine, 1), err
}

// build builds wheelmq with some files replaced or added, and sets a variable to its path.
func build(variable string, files map[string]string) error {
	var failure error
	name := fmt.Sprintf("chaos/%.8x", sha256.Sum256([]byte(root()+variable)))
	dir, err := peer.Built(context.Background(), name, func(dir string) []string {
		overlay := filepath.Join(dir, "overlay.json")
		failure = writeOverlay(overlay, files)
		return []string{"go", "build", "-C", root(), "-overlay", overlay, "-o", dir, "./cmd/wheelmq"}
	})
	return errors.Join(failure, err, os.Setenv(variable, filepath.Join(dir, "wheelmq")))
}

func writeOverlay(path string, files map[string]string) error {
	replace := make(map[string]string)
	for name, source := range files {
		file := filepath.Join(filepath.Dir(path), filepath.Base(name))
		replace[filepath.Join(root(), name)] = file
		if err := os.WriteFile(file, []byte(source), 0o600); err != nil {
			return err
		}
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return err
	}
	return os.WriteFile(path, overlay, 0o600)
}
