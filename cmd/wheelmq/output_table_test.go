package main

import (
	"strings"
	"testing"
)

func TestTable_OneLongCellDoesNotWidenEveryRow(t *testing.T) {
	var out strings.Builder
	long := strings.Repeat("订单 ", 10_000)
	err := printTable(&out, func(rows *table) {
		rows.row(long, long)
		rows.row("short", "end")
	})
	first, second, _ := strings.Cut(out.String(), "\n")
	if err != nil || len(second) > 2*maxCell {
		t.Errorf("the short row has %d bytes, error %v", len(second), err)
	}
	if !strings.Contains(first, "--json") || !strings.HasSuffix(first, long) {
		t.Error("the long row hides its cut, or has lost its last cell")
	}
}
