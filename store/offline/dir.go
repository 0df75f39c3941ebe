package offline

import (
	"errors"
	"fmt"
	"math"
	"sort"
	"strconv"

	"github.com/wheelmq/wheelmq/internal/disk/pagefault"
	"github.com/wheelmq/wheelmq/internal/disk/queuedir"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/region"
)

// ErrNoStore is wrapped when a directory holds neither log nor queues nor checkpoint.
var ErrNoStore = errors.New("not a store")

// Dir is a store directory.
type Dir struct {
	fs       region.FS
	files    []mappedFile // of the log, ascending
	queues   []*queue     // those that are open, by topic and number
	unlisted []string     // the directories of topics whose queues are not open
	rules    map[string]store.TopicRule
	mapped   region.Region
	at       int // index of the mapped log file, or -1
}

// mappedFile is a file of the log or of a queue.
type mappedFile struct {
	name  string
	start int64 // offset of its first byte
	size  int64
}

// Open lists the log's files and the topics of a directory.
func Open(fs region.FS) (_ *Dir, err error) {
	defer pagefault.Arm().Catch(&err)
	d := &Dir{fs: fs, at: -1}
	if d.files, err = d.list(store.CommitLogDir); err != nil {
		return nil, err
	}
	d.rules, _ = store.ReadTopicRules(fs) // Check reports an unreadable file
	if err := d.listTopics(); err != nil {
		return nil, err
	}
	if len(d.files) > 0 || len(d.unlisted) > 0 {
		return d, nil
	}
	// A store without messages has only a checkpoint.
	if _, err := store.ReadCheckpoint(fs); err != nil {
		return nil, fmt.Errorf("%w: it holds no log, no queue and no checkpoint", ErrNoStore)
	}
	return d, nil
}

// Close unmaps all files.
func (d *Dir) Close() error {
	if d.mapped == nil {
		return nil
	}
	r := d.mapped
	d.mapped, d.at = nil, -1
	return r.Close()
}

// list returns the non-empty files that are named by their start offset.
func (d *Dir) list(dir string) ([]mappedFile, error) {
	entries, err := d.fs.List(dir)
	if err != nil {
		return nil, err
	}
	var files []mappedFile
	for _, e := range entries {
		start, err := strconv.ParseInt(e.Name, 10, 64)
		if err != nil || len(e.Name) != 20 || e.Dir || e.Size == 0 {
			continue
		}
		files = append(files, mappedFile{dir + "/" + e.Name, start, e.Size})
	}
	sort.Slice(files, func(i, j int) bool { return files[i].start < files[j].start })
	return files, nil
}

func (d *Dir) listTopics() error {
	topics, err := d.fs.List(store.ConsumeQueueDir)
	for _, topic := range topics {
		if topic.Dir {
			d.unlisted = append(d.unlisted, topic.Name)
		}
	}
	return err
}

// openQueues opens only the queues in the directories of wanted topics, which keeps start-up fast.
func (d *Dir) openQueues(wanted func(topic string) bool) error {
	var left []string
	var opened []*queue
	for _, topic := range d.unlisted {
		if !wanted(topic) {
			left = append(left, topic)
			continue
		}
		queues, err := d.openTopic(topic)
		if err != nil {
			return err
		}
		opened = append(opened, queues...)
	}
	d.unlisted, d.queues = left, append(d.queues, opened...)
	sort.SliceStable(d.queues, func(i, j int) bool {
		a, b := d.queues[i], d.queues[j]
		return a.topic < b.topic || (a.topic == b.topic && a.id < b.id)
	})
	return nil
}

func (d *Dir) openTopic(dir string) (queues []*queue, err error) {
	ids, err := d.fs.List(store.ConsumeQueueDir + "/" + dir)
	if err != nil {
		return nil, err
	}
	for _, id := range ids {
		name, queueID, ok := queuedir.Parse(dir, id.Name)
		if !ok || !id.Dir {
			continue
		}
		q := &queue{d: d, topic: name, id: queueID, below: dir + "/" + id.Name}
		if err := q.open(); err != nil {
			return nil, err
		}
		queues = append(queues, q)
	}
	return queues, nil
}

// openAll opens every queue.
func (d *Dir) openAll() error { return d.openQueues(func(string) bool { return true }) }

// queue finds a queue, or nil.
func (d *Dir) queue(topic string, id int32) *queue {
	i := sort.Search(len(d.queues), func(i int) bool {
		q := d.queues[i]
		return q.topic > topic || (q.topic == topic && q.id >= id)
	})
	if i < len(d.queues) && d.queues[i].topic == topic && d.queues[i].id == id {
		return d.queues[i]
	}
	return nil
}

// logMin returns the start of the log.
func (d *Dir) logMin() int64 {
	if len(d.files) == 0 {
		return 0
	}
	return d.files[0].start
}

// bytesAt returns the log from offset to the end of its file, or nil. The bytes are valid until the next call.
func (d *Dir) bytesAt(offset int64) ([]byte, error) {
	i := sort.Search(len(d.files), func(i int) bool { return d.files[i].start+d.files[i].size > offset })
	if i == len(d.files) || offset < d.files[i].start {
		return nil, nil
	}
	if d.at != i {
		if err := d.Close(); err != nil {
			return nil, err
		}
		if d.files[i].size > math.MaxInt {
			return nil, fmt.Errorf("offline: %s is too large", d.files[i].name)
		}
		r, err := d.fs.Open(d.files[i].name, 0)
		if err != nil {
			return nil, err
		}
		d.mapped, d.at = r, i
	}
	return d.mapped.Bytes()[offset-d.files[i].start:], nil
}
