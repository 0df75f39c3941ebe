package remoting_test

import (
	"bytes"
	"encoding/json"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/remoting"
)

// wantSameWhenIndented decodes a JSON header as it is and with blanks, which keep the fast paths away from it.
func wantSameWhenIndented(t *testing.T, header []byte) {
	t.Helper()
	var indented bytes.Buffer
	// Nested values keep their blanks, so they differ.
	if bytes.Count(header, []byte("{"))+bytes.Count(header, []byte("[")) > 2 || json.Indent(&indented, header, "", " ") != nil ||
		!bytes.Contains(header, []byte(`"extFields":{`)) {
		return
	}
	var got, want remoting.Command
	err, wantErr := remoting.Decode(frameOf(string(header), ""), &got), remoting.Decode(frameOf(indented.String(), ""), &want)
	if (err == nil) != (wantErr == nil) || err == nil && text(&got) != text(&want) {
		t.Fatalf("%s:\n got %s, %v\nwant %s, %v", header, text(&got), err, text(&want), wantErr)
	}
}

func TestDecode_CompactEqualsIndented(t *testing.T) {
	rng := rand.New(rand.NewPCG(7, 8))
	one := func(choices ...string) string { return choices[rng.IntN(len(choices))] }
	quoted := func(most int) string {
		s := `"`
		for range rng.IntN(most + 1) {
			s += one("a", "7", "?", "~", ":", ",", "}", "é", "longer text", `\u0001`, `\u0002`, `\u0007`, `\u0008`, `\u0011`, `\"`, `\\`)
		}
		return s + `"`
	}
	for range 20_000 {
		fields := lists.Of(rng.IntN(5), func(int) string { return quoted(2) + ":" + one(quoted(1), quoted(8), "null", "12") })
		members := []string{`"extFields":{` + strings.Join(fields, ",") + "}"}
		for range rng.IntN(5) {
			members = append(members, one(`"code"`, `"flag"`, `"opaque"`, `"version"`, `"language"`, `"codes"`, `"serializeTypeCurrentRPC"`)+
				":"+one("0", "310", "-1", "2147483647", "2147483648", "18446744073709551617", "1.5", `"11"`, `"JAVA"`, `"GO"`, `"JSON"`))
		}
		rng.Shuffle(len(members), func(i, j int) { members[i], members[j] = members[j], members[i] })
		wantSameWhenIndented(t, []byte("{"+strings.Join(members, ",")+"}"))
	}
}
