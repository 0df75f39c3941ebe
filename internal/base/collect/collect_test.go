package collect

import (
	"fmt"
	"slices"
	"strconv"
	"testing"
)

func TestLists_KeepTheirOrder(t *testing.T) {
	list := ByKey(map[string]int{"c": 2, "a": 1, "b": 4})
	if got := Map(list, strconv.Itoa); !slices.Equal(got, []string{"1", "4", "2"}) {
		t.Errorf("Map of ByKey: %v", got)
	}
	if Map([]int{}, strconv.Itoa) != nil {
		t.Error("an empty result is not nil")
	}
	for least, want := range map[int]int{1: 1, 2: 4, 5: 0} {
		if got := First(list, func(n int) bool { return n >= least }); got != want {
			t.Errorf("the first from %d on is %d, want %d", least, got, want)
		}
	}
}

func TestMaps_AreMadeOnce(t *testing.T) {
	var outer map[string]map[int]bool
	Put(&outer, "a", map[int]bool{1: true})
	Put(&outer, "b", nil)
	Inner(outer, "a")[2] = true
	Inner(outer, "c")[3] = true
	if got := fmt.Sprint(outer); got != "map[a:map[1:true 2:true] b:map[] c:map[3:true]]" {
		t.Error(got)
	}
}
