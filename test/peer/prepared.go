package peer

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// Prepared copies the files to a directory in the user's cache, runs the commands there and returns the directory. It
// reuses the result while the files are unchanged.
func Prepared(ctx context.Context, kind string, files []string, commands ...[]string) (string, error) {
	h := sha256.New()
	contents := make(map[string][]byte, len(files))
	for _, file := range files {
		body, err := os.ReadFile(file)
		if err != nil {
			return "", fmt.Errorf("peer: prepare %s: %w", kind, err)
		}
		contents[filepath.Base(file)] = body
		fmt.Fprintf(h, "%s %d\n", filepath.Base(file), len(body))
		h.Write(body)
	}
	dir, unlock, err := lockedCacheDir(kind, hex.EncodeToString(h.Sum(nil))[:16])
	if err != nil {
		return "", err
	}
	defer unlock()
	ready := filepath.Join(dir, "ready")
	if _, err := os.Stat(ready); err == nil {
		return dir, nil
	}
	for name, body := range contents {
		if err := os.WriteFile(filepath.Join(dir, name), body, 0o600); err != nil {
			return "", fmt.Errorf("peer: prepare %s: %w", kind, err)
		}
	}
	for _, args := range commands {
		if err := runIn(ctx, dir, args); err != nil {
			return "", fmt.Errorf("peer: prepare %s: %w", kind, err)
		}
	}
	return dir, os.WriteFile(ready, nil, 0o600)
}

// Python installs a requirements.txt into a virtual environment, and returns the environment's interpreter.
func Python(ctx context.Context, requirements string) (string, error) {
	// Installing pip itself takes seconds, so all environments share one. --clear drops what a killed run has left.
	shared, err := Prepared(ctx, "pip", nil, []string{"python3", "-m", "venv", "--clear", "venv"})
	if err != nil {
		return "", err
	}
	dir, err := Prepared(ctx, "venv", []string{requirements}, []string{"python3", "-m", "venv", "--clear", "--without-pip", "venv"}, []string{
		filepath.Join(shared, "venv/bin/pip"), "--python", "venv",
		"install", "--quiet", "--disable-pip-version-check", "--no-compile", "-r", "requirements.txt",
	})
	return filepath.Join(dir, "venv/bin/python"), err
}

// Built runs an incremental build in a directory below the user's cache directory and returns the
// directory. Builds of one name do not overlap.
func Built(ctx context.Context, name string, command func(dir string) []string) (string, error) {
	dir, unlock, err := lockedCacheDir(name)
	if err != nil {
		return "", err
	}
	defer unlock()
	return dir, runIn(ctx, dir, command(dir))
}

func runIn(ctx context.Context, dir string, args []string) error {
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Dir = dir
	if log, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%v: %w\n%s", args, err, log)
	}
	return nil
}
