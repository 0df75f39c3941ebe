package manual

import (
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

var sample = strings.ReplaceAll(`# Title

## Repair

1. Run 'wheelmq promote --force
   HOST:10911' and read 'LOG END'.
2. Then run:

   '''sh
   wheelmq topics \
   list
   '''

   '''text
   wheelmq output
   '''

'''sh
# a comment
wheelmq doctor
'''

### Causes

| Cause | Fix |
|---|---|
| No slave. | Set 'minInSyncReplicas=1'. |

## Other

'wheelmq cluster'
`, "'", "`")

func TestText_ReadsWhatThePagePrints(t *testing.T) {
	repair := Text{t, "sample", sample}.Section("Repair")
	assert.DeepEqual(t, repair.Commands(), []string{"wheelmq promote --force HOST:10911", "wheelmq topics list", "wheelmq doctor"})
	assert.DeepEqual(t, repair.Step(2).Commands(), []string{"wheelmq topics list"})
	assert.Equal(t, repair.Step(1).Command("HOST", "HOST", "mq1"), "wheelmq promote --force mq1:10911")
	assert.Equal(t, repair.Row("No slave").Setting("minInSyncReplicas"), "minInSyncReplicas=1")
	assert.Equal(t, Page(t, "docs/runbooks/no-master.md").Section("Diagnosis").Command("cluster"), "wheelmq cluster")
}
