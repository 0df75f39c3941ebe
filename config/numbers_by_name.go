package config

import (
	"strconv"
	"strings"

	"github.com/wheelmq/wheelmq/internal/text/typedlist"
)

var typedSigns = strings.NewReplacer("；", ";", "，", ";", ",", ";", "：", ":", "=", ":")

// parseNumbersByName reads "name:number;name:number". bad is the first entry that is none, or repeats a name.
func parseNumbersByName(list string) (numbers map[string]int64, bad string) {
	numbers = make(map[string]int64)
	for entry := range strings.SplitSeq(typedSigns.Replace(list), ";") {
		if entry = strings.TrimFunc(entry, typedlist.IsBlank); entry == "" {
			continue
		}
		name, text, _ := strings.Cut(entry, ":")
		name = strings.TrimSpace(name)
		n, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
		_, repeated := numbers[name]
		if err != nil || n < 0 || name == "" || repeated {
			return nil, entry
		}
		numbers[name] = n
	}
	return numbers, ""
}
