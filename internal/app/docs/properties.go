package docs

import (
	"fmt"
	"strings"

	"github.com/wheelmq/wheelmq/internal/model/property"
)

const propertiesHead = `# Message properties

Generated from the table in ` + "`internal/model/property` by `make docs`" + `. Every copy of a message keeps the properties that are not listed.
The last column names the copies that do not inherit a property; some of them write a new value.
With [dedup.retries](../build/duplicates.md), two sends that differ in a property with † are two messages.

| property | set by | meaning | not inherited by |
|---|---|---|---|
`

// Properties renders docs/reference/properties.md.
func Properties() string {
	writers := map[property.Writer]string{property.Client: "client", property.Broker: "server", property.Scheduler: "server only"}
	var s strings.Builder
	s.WriteString(propertiesHead)
	for _, row := range property.Table {
		name := "`" + row.Name + "`"
		if row.Has(property.Identifies) {
			name += " †"
		}
		fmt.Fprintf(&s, "| %s | %s | %s | %s |\n", name, writers[row.SetBy], row.Doc, row.Dropped)
	}
	return s.String()
}
