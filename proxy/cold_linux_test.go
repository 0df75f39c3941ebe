package proxy_test

import (
	"path/filepath"
	"strings"
	"testing"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/wheelmq/wheelmq"
	"github.com/wheelmq/wheelmq/internal/evict"
	"github.com/wheelmq/wheelmq/store"
)

func TestReceive_WaitsForTheDisk(t *testing.T) {
	t.Parallel()
	dir, body := t.TempDir(), strings.Repeat("x", 100<<10)
	l := &lab{TB: t}
	l.broker = l.start(wheelmq.Config{}, "grpcPort=-1", "storePathRootDir="+dir)
	l.proxy = l.broker
	l.createTopic("NORMAL", 1)
	l.connect().send(body, new(v2.SystemProperties))
	l.equal(l.broker.Restart(l.Context()), nil) // a send makes the store prepare the pages around it
	u := l.connect()
	evict.Below(t, filepath.Join(dir, store.CommitLogDir))
	got := u.poll()()
	u.status(got, v2.Code_OK)
	u.equal(len(got.messages), 1)
	u.equal(string(got.messages[0].Body) == body, true)
	if strings.Contains(l.metrics(), "\nwheelmq_cold_requests_total 0\n") {
		t.Skip("the store's own goroutines have brought the pages back")
	}
}
