package storeimport

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"os"
	"strconv"

	"github.com/wheelmq/wheelmq/internal/lightname"
	"github.com/wheelmq/wheelmq/remoting/fastjson"
)

const (
	topicsFile       = "config/topics.json"
	groupsFile       = "config/subscriptionGroup.json"
	offsetsFile      = "config/consumerOffset.json"
	lightOffsetsFile = "config/lmqConsumerOffset.json"

	singleDir  = "config/metadata"
	v2Dir      = "config/rdb"
	topicsDir  = "config/topics"
	groupsDir  = "config/subscriptionGroups"
	offsetsDir = "config/consumerOffsets"
)

var (
	tableFiles = []string{topicsFile, groupsFile, offsetsFile, lightOffsetsFile}
	tableDirs  = []string{singleDir, v2Dir, topicsDir, groupsDir, offsetsDir}
)

// rows visits the names of a table's rows with their JSON.
type rows func(visit func(name, value []byte) error) error

// tables are the topics, groups and offsets in one of RocketMQ's three arrangements of RocksDB.
type tables struct {
	dir                       string
	version                   rows // the one row with the dataVersion of the topics
	topics, groups, forbidden rows
	offsets                   rows // by topic@group, {"offsetTable":{queue:offset}}
}

func noRows(func(_, _ []byte) error) error { return nil }

func (j *job) family(dir, family string) rows {
	return func(visit func(name, value []byte) error) error { return j.each(dir, family, visit) }
}

func (j *job) arrangements() []*tables {
	return []*tables{{
		dir: topicsDir, version: j.family(topicsDir, "kvDataVersion"), topics: j.family(topicsDir, ""),
		groups: j.family(groupsDir, ""), forbidden: j.family(groupsDir, "forbidden"), offsets: j.family(offsetsDir, ""),
	}, {
		dir: singleDir, version: j.family(singleDir, "topicVersion"), topics: j.family(singleDir, "topic"),
		groups: j.family(singleDir, "subscriptionGroup"), forbidden: j.family(singleDir, "forbidden"),
		offsets: j.family(singleDir, "consumerOffset"),
	}, {
		dir: v2Dir, version: j.v2Version, topics: j.v2Named(v2Topics), groups: j.v2Named(v2Groups), forbidden: noRows,
		offsets: j.v2Offsets,
	}}
}

type dataVersion struct {
	Counter      int64 `json:"counter"`
	StateVersion int64 `json:"stateVersion"`
	Timestamp    int64 `json:"timestamp"`
}

// findTables picks the arrangement whose topics changed last, because RocketMQ leaves the old one after a switch.
func (j *job) findTables() error {
	var found []string
	for _, t := range j.arrangements() {
		if !j.hasRocksDB(t.dir) {
			continue
		}
		var version dataVersion
		if err := t.version(func(_, value []byte) error { return fastjson.Unmarshal(value, &version) }); err != nil {
			return err
		}
		found = append(found, t.dir)
		if version.Timestamp >= j.version.Timestamp {
			j.tables, j.version = t, version
		}
	}
	if j.tables == nil {
		return nil
	}
	used := j.tables.dir
	var filed struct{ DataVersion dataVersion }
	if b, err := j.from.ReadFile(topicsFile); err == nil && fastjson.Unmarshal(b, &filed) == nil {
		found = append(found, topicsFile)
		if filed.DataVersion.Timestamp > j.version.Timestamp {
			j.tables, used = nil, topicsFile
		}
	}
	if len(found) > 1 {
		j.note("topics, groups and offsets are kept in several ways %q; the newest is imported, that of %s", found, used)
	}
	return nil
}

func (j *job) convertTables() error {
	t := j.tables
	if t == nil {
		return nil
	}
	j.converted("RocksDB topics, groups and offsets", t.dir)
	for name, members := range map[string][]member{
		topicsFile:       {{"topicConfigTable", t.topics}},
		groupsFile:       {{"subscriptionGroupTable", t.groups}, {"forbiddenTable", t.forbidden}},
		offsetsFile:      {{"offsetTable", offsetsOf(t.offsets, false)}},
		lightOffsetsFile: {{"offsetTable", counted(offsetsOf(t.offsets, true), &j.report.LightOffsets)}},
	} {
		if err := j.create(name, 0o644, func(out *os.File) error { return j.writeTable(out, members) }); err != nil {
			return err
		}
	}
	if j.report.LightOffsets == 0 {
		return j.to.Remove(lightOffsetsFile)
	}
	return nil
}

// offsetsOf returns the offsets in light queues, or the others, as a JSON file has them.
func offsetsOf(all rows, light bool) rows {
	return func(visit func(name, value []byte) error) error {
		return all(func(name, value []byte) error {
			if lightname.Is(name) != light {
				return nil
			}
			var row struct{ OffsetTable map[int32]int64 }
			if err := fastjson.Unmarshal(value, &row); err != nil {
				return fmt.Errorf("the offsets of %q: %w", name, err)
			}
			table, _ := json.Marshal(row.OffsetTable) // numbers cannot fail
			return visit(name, table)
		})
	}
}

func counted(all rows, n *int64) rows {
	return func(visit func(name, value []byte) error) error {
		return all(func(name, value []byte) error {
			*n++
			return visit(name, value)
		})
	}
}

// member is a member of a JSON file.
type member struct {
	name string
	rows rows
}

// writeTable writes a file row by row. The buffer keeps the first error for Flush.
func (j *job) writeTable(out *os.File, members []member) error {
	w := bufio.NewWriter(out)
	version, _ := json.Marshal(j.version) // numbers cannot fail
	fmt.Fprintf(w, `{"dataVersion":%s`, version)
	for _, m := range members {
		fmt.Fprintf(w, ",\n%q:{", m.name)
		separator := ""
		err := m.rows(func(name, value []byte) error {
			strict, err := fastjson.Strict(value)
			if err != nil {
				return fmt.Errorf("the row %q: %w", name, err)
			}
			quoted, _ := json.Marshal(string(name)) // a string cannot fail
			fmt.Fprintf(w, "%s\n%s:%s", separator, quoted, strict)
			separator = ","
			return nil
		})
		if err != nil {
			return err
		}
		fmt.Fprint(w, "}")
	}
	fmt.Fprintln(w, "}")
	return w.Flush()
}

// With configManagerVersion=v2 all tables share one column family. A key begins with 1, its table i2, and its kind.
const (
	v2Offsets      = "\x01\x00\x01\x02"
	v2Topics       = "\x01\x00\x03\x02"
	v2TopicVersion = "\x01\x00\x03\x01"
	v2Groups       = "\x01\x00\x04\x02"

	v2JSON = "\x01" // begins a value
)

// eachV2 visits the keys with a prefix, without it.
func (j *job) eachV2(prefix string, visit func(key, value []byte) error) error {
	return j.each(v2Dir, "", func(key, value []byte) error {
		if rest, ok := bytes.CutPrefix(key, []byte(prefix)); ok {
			return visit(rest, value)
		}
		return nil
	})
}

// v2Version reads state version, timestamp and counter.
func (j *job) v2Version(visit func(name, value []byte) error) error {
	return j.eachV2(v2TopicVersion, func(key, value []byte) error {
		var numbers [3]int64
		if _, err := binary.Decode(value, binary.BigEndian, &numbers); err != nil {
			return unknownEntry("a data version", key)
		}
		version, _ := json.Marshal(dataVersion{StateVersion: numbers[0], Timestamp: numbers[1], Counter: numbers[2]})
		return visit(key, version)
	})
}

func (j *job) v2Named(prefix string) rows {
	return func(visit func(name, value []byte) error) error {
		return j.eachV2(prefix, func(key, value []byte) error {
			name, _, ok := cutName(key, 2, 0)
			if !ok || !bytes.HasPrefix(value, []byte(v2JSON)) {
				return unknownEntry("a topic or group", key)
			}
			return visit(name, value[len(v2JSON):])
		})
	}
}

// v2Offsets joins the queues of each topic and group. A key is length i2, group, 1, length i2, topic, 1, queue i4.
func (j *job) v2Offsets(visit func(name, value []byte) error) error {
	var name, row []byte
	endRow := func() error {
		if name == nil {
			return nil
		}
		return visit(name, fmt.Appendf(nil, `{"offsetTable":{%s}}`, row[1:]))
	}
	err := j.eachV2(v2Offsets, func(key, value []byte) error {
		group, rest, _ := cutName(key, 2, 0)
		topic, rest, _ := cutName(rest[min(1, len(rest)):], 2, 0)
		if len(rest) != 5 || len(value) != 8 {
			return unknownEntry("a consumer offset", key)
		}
		if next := fmt.Appendf(nil, "%s@%s", topic, group); !bytes.Equal(next, name) {
			if err := endRow(); err != nil {
				return err
			}
			name, row = next, row[:0]
		}
		row = fmt.Appendf(row, `,"%d":`, int32(binary.BigEndian.Uint32(rest[1:])))
		row = strconv.AppendInt(row, int64(binary.BigEndian.Uint64(value)), 10)
		return nil
	})
	if err != nil {
		return err
	}
	return endRow()
}
