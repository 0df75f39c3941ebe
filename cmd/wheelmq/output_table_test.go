package main

import (
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

func TestTable_OneLongCellDoesNotWidenEveryRow(t *testing.T) {
	var out strings.Builder
	long := strings.Repeat("订单 ", 10_000)
	err := printTable(&out, func(rows *table) {
		rows.row(long, long)
		rows.row("short", "end")
	})
	first, second, _ := strings.Cut(out.String(), "\n")
	assert.NoError(t, err)
	assert.AtMost(t, len(second), 2*maxCell)
	assert.Contains(t, first, "--json", "the long row hides its cut, or has lost its last cell")
	assert.True(t, strings.HasSuffix(first, long), "the long row hides its cut, or has lost its last cell")
}
