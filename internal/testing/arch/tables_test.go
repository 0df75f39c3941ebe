package arch

import (
	"go/ast"
	"go/types"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/model/property"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

// notProperties are a prefix and the names of indexes.
var notProperties = []string{"WMQ_DEDUP", "WMQ_ENDING", "WMQ_HIDDEN", "WMQ_ORPHANED", "WMQ_WAITS"}

func TestProperties_HaveARow(t *testing.T) {
	list, _ := files(t)
	ours := regexp.MustCompile(`^"_*WMQ_[A-Z0-9_]+"$`)
	for _, f := range list {
		for n := range ast.Preorder(f.ast) {
			if text, ok := n.(*ast.BasicLit); ok && ours.MatchString(text.Value) && f.pkg != "internal/model/misspelt" {
				name := strings.Trim(text.Value, `"`)
				known := property.Of([]byte(name)).Name != "" || slices.Contains(notProperties, name)
				assert.True(t, known, "%s: %s needs a row in internal/model/property/table.go", f.path, name)
			}
		}
	}
}

func TestTopicNames_HaveOneReader(t *testing.T) {
	list, _ := files(t)
	test := regexp.MustCompile(`^\w+\.(Has|Cut)Prefix\(.*(message\.Prefix(Retry|DLQ)|%RETRY%|%DLQ%)`)
	for _, f := range list {
		for n := range ast.Preorder(f.ast) {
			if call, ok := n.(*ast.CallExpr); ok && test.MatchString(types.ExprString(call)) {
				t.Errorf("%s: ask internal/model/topicname instead of %s", f.path, types.ExprString(call))
			}
		}
	}
}
