package bench

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/store/region"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/wire"
)

// The times of TestColdTimersMixed, in minutes.
const (
	mixedMinutes   = 60
	mixedLongest   = 15 // delay
	mixedCatchUpAt = 25
	mixedPeakAt    = 35
	mixedBackupAt  = 45
)

const (
	mixedRate      = 2500 // sends a second
	mixedTopics    = 10
	levelsTopic    = "Levels"
	recallsTopic   = "Recalls"
	peakTopic      = "Peak"
	retryGroup     = "Retrying"
	retriesTopic   = "%RETRY%" + retryGroup
	retryLevel     = 3
	mixedOldLog    = 3_500_000 // messages that retention may delete while the first timers pin the log
	mixedDiskRatio = 0.85
)

// mixedLevels are the delay levels, in minutes.
var mixedLevels = []float64{1, 5, 10, mixedLongest}

// A mixedRun is the load of TestColdTimersMixed. A body begins with the message's number.
type mixedRun struct {
	*coldClient
	began  time.Time
	minute time.Duration
	others *multiplexer // for recalls and retries

	mu       sync.Mutex // guards the fields below
	sent     uint64
	expected map[uint64]time.Time // when each message is due
	recalls  []mixedRecall        // in order
	late     map[string]*[mixedMinutes + 1][]time.Duration
	wrong    int // messages that arrived early, twice, or after their recall
}

type mixedRecall struct {
	at     time.Time
	fields []byte
}

// TestColdTimersMixed runs everything at once for an hour, on a small machine with 1 GiB whose disk is at its limit. Of 2,500
// messages a second, 500 are timers of ten topics, half with delays of up to 10 s and half of 5 to 15 minutes. 200 have four delay
// levels, and 250 are timers of which 90 % are recalled after two minutes. One in 25 of the ten topics' messages is retried after
// ten minutes. A group catches up from minute 25 on, 300,000 timers are due at minute 35, and a backup starts at minute 45. The
// test prints the lateness at a waiting consumer, by topic and by the minute in which the messages were due.
func TestColdTimersMixed(t *testing.T) {
	requireBench(t)
	r := &mixedRun{
		minute:   time.Duration(sized(60, 3)) * time.Second,
		expected: make(map[uint64]time.Time), late: make(map[string]*[mixedMinutes + 1][]time.Duration),
	}
	var levels []string
	for _, minutes := range mixedLevels {
		levels = append(levels, fmt.Sprintf("%.0fs", minutes*r.minute.Seconds()))
	}
	m := startSmallMachine(t, peer.Ours, 1<<30, map[string]string{
		"messageDelayLevel": strings.Join(levels, " "), "mappedFileSizeCommitLog": strconv.Itoa(128 << 20),
	})
	r.coldClient = newColdClient(t, m.target, nil)
	fillToTheLimit(t, m, r.subject)
	r.others = dialMultiplexer(t, r.subject)
	defer r.others.close()
	defer r.disconnect(t)
	r.consume(t)

	var backup sync.WaitGroup
	stopCatchUp := func() {}
	events := map[int]func(){
		mixedCatchUpAt: func() { stopCatchUp = r.catchUp(t) },
		mixedBackupAt: func() {
			backup.Go(func() {
				took := timed(func() {
					out, err := exec.Command(require.Value(peer.Binary())(t), "backup", t.TempDir(), "--http", m.target.HTTPAddr).CombinedOutput()
					assert.NoError(t, err, "%s", out)
				})
				fmt.Printf("the backup took %v\n", took.Round(time.Second))
			})
		},
	}
	r.began = time.Now()
	for i, now := 0, r.began; now.Before(r.at(mixedMinutes)); i, now = i+1, now.Add(time.Second/mixedRate) {
		time.Sleep(time.Until(now))
		if minute := int(now.Sub(r.began) / r.minute); events[minute] != nil {
			events[minute]()
			delete(events, minute)
		}
		r.sendNext(t, i)
		r.recallDue()
	}
	backup.Wait()
	stopCatchUp()
	await.Until(t, "the due messages", func() bool { return r.missing() == 0 })
	space := require.Value(region.OS{Root: m.home}.Space())(t)
	fmt.Printf("the disk is %.0f %% full, and %.0f MiB were staged\n",
		space.Ratio()*100, metric(t, m.target, "wheelmq_timer_staged_written_bytes_total")/(1<<20))
	r.print(t)
}

// fillToTheLimit writes old log, and a file that stands for more of it.
func fillToTheLimit(t *testing.T, m *smallMachine, s subject) {
	fillBacklog(t, s, sized(mixedOldLog, mixedOldLog/8))
	space := require.Value(region.OS{Root: m.home}.Space())(t)
	missing := int64(mixedDiskRatio*float64(space.Used+space.Free)) - space.Used
	out, err := exec.Command("fallocate", "-l", strconv.FormatInt(missing, 10), filepath.Join(m.home, "ballast")).CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.NoError(t, region.OS{Root: m.home}.SyncAll()) // the load does not start behind these writes
}

func (r *mixedRun) at(minutes float64) time.Time {
	return r.began.Add(time.Duration(minutes * float64(r.minute)))
}

// catchUp reads the plain messages from shortly after the oldest one on, where retention does not overtake it.
func (r *mixedRun) catchUp(t *testing.T) (stop func()) {
	admin, m := r.admin(t), dialMultiplexer(t, r.subject)
	defer admin.Close()
	for queue := range conns {
		place := map[string]string{"topic": backlogTopics[0], "queueId": strconv.Itoa(queue)}
		offset := func(code int) int {
			return require.Value(strconv.Atoi(admin.Call(t, code, place, nil).Must(t).Ext["offset"]))(t)
		}
		first, end := offset(wire.GetMinOffset), offset(wire.GetMaxOffset)
		m.follow("Behind", backlogTopics[0], queue, new(first+(end-first)/5), func([]byte) {})
	}
	return m.close
}

func (r *mixedRun) consume(t *testing.T) {
	topics := map[string]int{levelsTopic: conns, recallsTopic: conns, peakTopic: conns, retriesTopic: 1}
	for i := range mixedTopics {
		topics[fmt.Sprint("T", i)] = conns
	}
	for topic, queues := range topics {
		r.createTopic(t, topic, queues)
		r.late[topic] = new([mixedMinutes + 1][]time.Duration)
	}
	for topic, queues := range topics {
		for queue := range queues {
			r.consumer.follow(retryGroup, topic, queue, new(int), func(record []byte) { r.arrive(topic, record) })
		}
	}
}

func (r *mixedRun) arrive(topic string, record []byte) {
	const logOffsetAt = 28
	now, number := time.Now(), binary.BigEndian.Uint64(record[bodyAt:])
	r.mu.Lock()
	defer r.mu.Unlock()
	due, expected := r.expected[number]
	delete(r.expected, number)
	if !expected || now.Before(due.Add(-time.Millisecond)) {
		r.wrong++
		return
	}
	minute := &r.late[topic][min(due.Sub(r.began)/r.minute, mixedMinutes)]
	*minute = append(*minute, now.Sub(due))
	if topic[0] == 'T' && rand.IntN(25) == 0 {
		r.expected[number] = now.Add(time.Duration(mixedLevels[retryLevel-1] * float64(r.minute)))
		r.others.request(wire.ConsumerSendMsgBack, fmt.Appendf(nil, `"group":%q,"offset":"%d","delayLevel":"%d","originTopic":%q`,
			retryGroup, binary.BigEndian.Uint64(record[logOffsetAt:]), retryLevel, topic), nil, func(_, _ []byte) {})
	}
}

// sendNext sends message i of the load.
func (r *mixedRun) sendNext(t *testing.T, i int) {
	now := time.Now()
	long := now.Add(5*r.minute + rand.N((mixedLongest-5)*r.minute))
	switch share := i % 50; {
	case share < 5:
		r.sendAt(t, fmt.Sprint("T", rand.IntN(mixedTopics)), now.Add(time.Second+rand.N(9*time.Second)), false)
	case share < 10:
		r.sendAt(t, fmt.Sprint("T", rand.IntN(mixedTopics)), long, false)
	case share < 14:
		level := share - 10
		r.sendDelayed(t, levelsTopic, now.Add(time.Duration(mixedLevels[level]*float64(r.minute))), fmt.Sprintf(`DELAY\u0001%d\u0002`, level+1), false)
	case share < 19:
		r.sendAt(t, recallsTopic, long, rand.IntN(10) > 0)
	case share < 29 && now.After(r.at(mixedPeakAt-mixedLongest)) && now.Before(r.at(mixedPeakAt-5)):
		r.sendAt(t, peakTopic, r.at(mixedPeakAt), false)
	default:
		r.send(t, backlogTopics[0], time.Time{})
	}
}

func (r *mixedRun) sendAt(t *testing.T, topic string, due time.Time, recalled bool) {
	due = time.UnixMilli(due.UnixMilli())
	r.sendDelayed(t, topic, due, fmt.Sprintf(`TIMER_DELIVER_MS\u0001%d\u0002`, due.UnixMilli()), recalled)
}

func (r *mixedRun) sendDelayed(t *testing.T, topic string, due time.Time, property string, recalled bool) {
	r.mu.Lock()
	r.sent++
	binary.BigEndian.PutUint64(r.body, r.sent)
	if !recalled {
		r.expected[r.sent] = due
	}
	r.mu.Unlock()
	r.request(t, topic, property, func(header []byte) {
		if !recalled {
			return
		}
		_, handle, _ := bytes.Cut(header, []byte(`"recallHandle":"`))
		handle, _, _ = bytes.Cut(handle, []byte(`"`))
		r.mu.Lock()
		defer r.mu.Unlock()
		r.recalls = append(r.recalls, mixedRecall{
			time.Now().Add(2 * r.minute), fmt.Appendf(nil, `"producerGroup":"BenchProducer","topic":%q,"recallHandle":"%s"`, topic, handle),
		})
	})
}

func (r *mixedRun) recallDue() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for ; len(r.recalls) > 0 && time.Now().After(r.recalls[0].at); r.recalls = r.recalls[1:] {
		r.others.request(wire.RecallMessage, r.recalls[0].fields, nil, func(_, _ []byte) {})
	}
}

// missing counts the messages that were due within the run and have not arrived.
func (r *mixedRun) missing() (n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, due := range r.expected {
		if due.Before(r.at(mixedMinutes)) {
			n++
		}
	}
	return n
}

func (r *mixedRun) print(t *testing.T) {
	r.mu.Lock()
	defer r.mu.Unlock()
	assert.Equal(t, r.wrong, 0, "messages that arrived early, twice, or after their recall")
	topics := slices.Sorted(maps.Keys(r.late))
	row := func(name string, cell func(late *[mixedMinutes + 1][]time.Duration) string) {
		for _, topic := range topics {
			name += " | " + cell(r.late[topic])
		}
		fmt.Printf("| %s |\n", name)
	}
	quantile := func(late []time.Duration, percent int) string {
		if len(late) == 0 {
			return ""
		}
		return fmt.Sprintf("%.1f", percentile(late, percent))
	}
	fmt.Printf("\n| p99 ms in minute | %s |\n|%s\n", strings.Join(topics, " | "), strings.Repeat("---|", len(topics)+1))
	for minute := range mixedMinutes {
		row(strconv.Itoa(minute), func(late *[mixedMinutes + 1][]time.Duration) string { return quantile(late[minute], 99) })
	}
	row("all", func(late *[mixedMinutes + 1][]time.Duration) string {
		return quantile(slices.Concat(late[:mixedMinutes]...), 99)
	})
	row("maximum", func(late *[mixedMinutes + 1][]time.Duration) string {
		return quantile(slices.Concat(late[:mixedMinutes]...), 100)
	})
	row("messages", func(late *[mixedMinutes + 1][]time.Duration) string {
		return strconv.Itoa(len(slices.Concat(late[:mixedMinutes]...)))
	})
}
