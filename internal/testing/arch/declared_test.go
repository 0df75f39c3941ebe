package arch

import (
	"go/ast"
	"regexp"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/disk/declared"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

// This test finds names in the source. The explorer and the broker's tests find the other names in running stores.
func TestFilesAndSystemTopics_AreDeclared(t *testing.T) {
	list, _ := files(t)
	ours := regexp.MustCompile(`^"((config/)?wheelmq\w+\.json|rmq_sys_wheelmq_\w+)"$`)
	for _, f := range list {
		for n := range ast.Preorder(f.ast) {
			if text, ok := n.(*ast.BasicLit); ok && ours.MatchString(text.Value) {
				name := strings.Trim(text.Value, `"`)
				service := declared.Named(name).Service + declared.Named("config/"+name).Service + declared.Topics[name].Service
				assert.True(t, service != "", "%s: %s needs a row in internal/disk/declared", f.path, name)
			}
		}
	}
}
