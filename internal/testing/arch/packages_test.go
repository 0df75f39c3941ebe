package arch

import (
	"go/doc"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

// forPrograms are the importable packages that other programs are meant to use.
var forPrograms = []string{".", "wheelmqtest", "wheelmqcontainer", "config", "control", "fault", "health", "remoting"}

// internalMark follows the name in the package comment of every other importable package.
const internalMark = "(internal to WheelMQ)"

// importable reports whether another module could depend on the package.
func importable(pkg string) bool {
	elements := strings.Split(pkg, "/")
	return !slices.Contains(elements, "internal") && elements[0] != "cmd" && elements[0] != "tools"
}

// TestImportablePackages_AreThoseReleased guards both ways: a released package must stay, and a new one would have to
// stay for ever.
func TestImportablePackages_AreThoseReleased(t *testing.T) {
	t.Parallel()
	text := require.Value(os.ReadFile(filepath.Join("testdata", "importable.txt")))(t)
	released := strings.Fields(string(text))
	list, _ := files(t)
	found := make(map[string]bool)
	for _, f := range list {
		found[f.pkg] = true
	}
	for pkg := range found {
		if importable(pkg) && !slices.Contains(released, pkg) {
			t.Errorf("package %s is new and importable: move it under internal/", pkg)
		}
	}
	for _, pkg := range released {
		assert.True(t, found[pkg], "the released package %s is gone: keep it as a deprecated forwarder", pkg)
	}
}

func TestImportablePackages_SayIfTheyAreInternal(t *testing.T) {
	t.Parallel()
	list, _ := files(t)
	for _, f := range list {
		if f.ast.Doc == nil || !importable(f.pkg) {
			continue
		}
		first := new(doc.Package).Synopsis(f.ast.Doc.Text())
		opening := "Package " + f.ast.Name.Name + " " + internalMark + " "
		marked := strings.HasPrefix(first, opening)
		public := slices.Contains(forPrograms, f.pkg)
		assert.False(t, public && marked, "%s: the package is meant for programs, but its comment says %s", f.path, internalMark)
		assert.False(t, !public && !marked, "%s: the package comment must begin with %q", f.path, opening)
	}
}

func TestRoot_HasFewGoFiles(t *testing.T) {
	t.Parallel()
	names := require.Value(filepath.Glob(filepath.Join(root, "*.go")))(t)
	assert.AtMost(t, len(names), 7, "the root has %d Go files, want at most 7: assembly and its tests belong in internal/app/node", len(names))
}
