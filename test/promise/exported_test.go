package promise

import (
	"cmp"
	"flag"
	"go/types"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/lists"
)

var addExported = flag.Bool("add-exported", false, "add the new exported names to "+exportedFile)

// exportedFile has a line for each exported name of an importable package. A release must keep them all forever, so the file
// makes an addition visible in review. The flag never removes a line.
const exportedFile = "testdata/exported.txt"

func TestExportedNames(t *testing.T) {
	t.Parallel()
	if runtime.GOOS != "linux" {
		t.Skip("the names are recorded for Linux")
	}
	current, recorded := exportedNames(t), lines(fixture.Text(t, exportedFile))
	if *addExported {
		recorded = slices.Compact(slices.Sorted(slices.Values(slices.Concat(recorded, current))))
		fixture.Write(t, exportedFile, strings.Join(recorded, "\n")+"\n")
	}
	slices.Sort(recorded)
	for _, line := range missingIn(current, recorded) {
		t.Errorf("removed or changed; keep it as a deprecated forwarder: %s", line)
	}
	added := missingIn(recorded, current)
	assert.Len(t, added, 0, "new exported names; move them to an internal package, or run make exported")
}

// missingIn returns the lines that the sorted list lacks.
func missingIn(sorted, lines []string) []string {
	return lists.Where(lines, func(line string) bool {
		_, found := slices.BinarySearch(sorted, line)
		return !found
	})
}

func exportedNames(t *testing.T) []string {
	var api goAPI
	for _, pkg := range compile(t, "./...") {
		dir := strings.TrimPrefix(strings.TrimPrefix(pkg.Path(), module), "/")
		if slices.Contains(strings.Split(dir, "/"), "internal") {
			continue
		}
		for _, name := range pkg.Scope().Names() {
			object := pkg.Scope().Lookup(name)
			if !object.Exported() {
				continue
			}
			name = cmp.Or(dir, pkg.Name()) + "." + name
			api.addObject(name, object)
			// A new slice or map field would break programs that use a struct with == or as a key.
			if _, isStruct := object.Type().Underlying().(*types.Struct); isStruct && isType(object) && types.Comparable(object.Type()) {
				api.add(name, "comparable")
			}
		}
	}
	// The pointer has every method of the value, so one line is enough.
	all := slices.Sorted(slices.Values(api))
	return lists.Where(all, func(line string) bool {
		name, signature, onPointer := strings.Cut(line, " on pointer ")
		_, onValue := slices.BinarySearch(all, name+" on value "+signature)
		return !onPointer || !onValue
	})
}

func isType(object types.Object) bool {
	_, ok := object.(*types.TypeName)
	return ok
}
