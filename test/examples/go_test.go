package examples_test

import (
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

func TestGo(t *testing.T) {
	dir := copyOut(t, "examples/go")
	run(t, dir, nil, "go", "mod", "edit", "-replace", "github.com/wheelmq/wheelmq="+inCheckout(t, "."))
	assert.Contains(t, run(t, dir, nil, "go", "test", "-v", "-count=1", "-vet=off", "-shuffle=on", "./..."), "--- PASS")
}
