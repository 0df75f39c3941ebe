package examples_test

import (
	"path/filepath"
	"runtime"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
)

// buildWheels runs the release's wheel step on the content of each platform's binary, and returns the wheels' directory.
func buildWheels(t *testing.T, release string, binaries map[string]string) string {
	t.Helper()
	dist := t.TempDir()
	fixture.Write(t, filepath.Join(dist, "work/share/LICENSES"), "the licenses")
	for platform, content := range binaries {
		fixture.Write(t, filepath.Join(dist, "work/bin", platform), content)
	}
	run(t, dist, []string{"RELEASE=" + release}, inCheckout(t, "tools/release/wheel.sh"), dist)
	return dist
}

func TestPython(t *testing.T) {
	peer.RequireTools(t, "python3")
	binary := fixture.Text(t, require.Value(peer.Binary())(t))
	dist := buildWheels(t, "0.1.0-dev.7", map[string]string{runtime.GOOS + "-" + runtime.GOARCH: binary})
	example, plugin, venv := copyOut(t, "examples/python"), copyOut(t, "python/tests"), t.TempDir()
	pip, pytest := filepath.Join(venv, "bin/pip"), filepath.Join(venv, "bin/pytest")

	run(t, example, nil, "python3", "-m", "venv", venv)
	// The constraints pin the indirect dependencies.
	run(t, example, nil, pip, "install", "--no-compile", "-r", "requirements.txt", "-r", filepath.Join(plugin, "requirements.txt"),
		"-c", inCheckout(t, "test/proxy/clients/python/requirements.txt"), "-c", inCheckout(t, "tools/lint-requirements.txt"))
	run(t, example, nil, pip, "install", "--no-index", "--find-links", dist, "wheelmq-pytest")

	// The plugin must find the binary in its wheel. The client writes its log to the home directory.
	env := []string{"WHEELMQ_BIN=", "HOME=" + t.TempDir()}
	t.Run("example", func(t *testing.T) {
		assert.Contains(t, run(t, example, env, pytest), "--randomly-seed")
	})
	t.Run("plugin", func(t *testing.T) {
		t.Log(run(t, plugin, env, pytest, "-p", "pytester"))
	})
	t.Run("platforms", func(t *testing.T) { testPlatforms(t, pip) })
}

// testPlatforms checks that pip selects the wheel with the right binary on each platform.
func testPlatforms(t *testing.T, pip string) {
	cases := []struct{ tag, platform, file string }{
		{"musllinux_1_1_x86_64", "linux-amd64", "wheelmq"},
		{"manylinux_2_17_aarch64", "linux-arm64", "wheelmq"},
		{"macosx_13_0_x86_64", "darwin-amd64", "wheelmq"},
		{"macosx_15_0_arm64", "darwin-arm64", "wheelmq"},
		{"win_amd64", "windows-amd64", "wheelmq.exe"},
	}
	binaries := make(map[string]string)
	for _, c := range cases {
		binaries[c.platform] = c.platform
	}
	dist := buildWheels(t, "0.1.0-nightly", binaries)
	for _, c := range cases {
		t.Run(c.tag, func(t *testing.T) {
			dir := t.TempDir()
			run(t, dir, nil, pip, "install", "--no-index", "--find-links", dist, "--no-deps", "--platform", c.tag, "--target", dir, "wheelmq-pytest")
			assert.Equal(t, fixture.Text(t, filepath.Join(dir, "wheelmq_pytest", c.file)), c.platform)
			assert.Equal(t, fixture.Text(t, filepath.Join(dir, "wheelmq_pytest-0.1.0.dev0+nightly.dist-info/licenses/LICENSES")), "the licenses")
		})
	}
}
