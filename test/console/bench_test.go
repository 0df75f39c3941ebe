package console_test

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/wheelmq/wheelmq"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/require"
	"github.com/wheelmq/wheelmq/remoting"
)

// BenchmarkPages renders the costliest pages over 10,000 topics and WHEELMQ_CONSOLE_PENDING messages due within a day.
func BenchmarkPages(b *testing.B) {
	const topics = 10_000
	pending, err := strconv.Atoi(cmp.Or(os.Getenv("WHEELMQ_CONSOLE_PENDING"), "1000000"))
	require.NoError(b, err)
	cfg := localConfig()
	cfg.StorePathRootDir = b.TempDir()
	table := make(map[string]remoting.TopicConfig)
	for i := range topics {
		name := fmt.Sprint("T", i)
		table[name] = remoting.TopicConfig{TopicName: name, ReadQueueNums: 4, WriteQueueNums: 4, Perm: 6}
	}
	file, err := json.Marshal(remoting.TopicConfigWrapper{TopicConfigTable: table})
	dir := filepath.Join(cfg.StorePathRootDir, "config")
	require.NoError(b, errors.Join(err, os.Mkdir(dir, 0o755), os.WriteFile(filepath.Join(dir, "topics.json"), file, 0o644)))
	mq, err := wheelmq.Start(b.Context(), cfg)
	require.NoError(b, err)
	defer func() { require.NoError(b, mq.Close(context.Background())) }()

	var sent control.Produced
	for i := range pending {
		p := order(i)
		p.Topic, p.Properties["TIMER_DELAY_SEC"] = fmt.Sprint("T", i%topics), fmt.Sprint(600+i*86_400/pending)
		sent, err = mq.Control().Produce(b.Context(), p)
		require.NoError(b, err)
	}
	_, err = mq.Control().Histogram(b.Context(), control.HistogramQuery{StepMs: 60_000}) // the first count
	require.NoError(b, err)
	for _, path := range []string{
		"overview", "topics?sort=pending", "topic?topic=T7", "delays", "delays?span=365d", "delays?topic=T7",
		"message?id=" + sent.MsgID,
	} {
		b.Run(path, func(b *testing.B) {
			for b.Loop() {
				w, r := httptest.NewRecorder(), httptest.NewRequest("GET", "http://localhost/"+path, nil)
				r.RemoteAddr = "127.0.0.1:1"
				if mq.Console().ServeHTTP(w, r); w.Code != http.StatusOK {
					b.Fatal(w.Body)
				}
			}
		})
	}
}
