package storeimport

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/wheelmq/wheelmq/internal/model/lightname"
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

var tableDirs = []string{singleDir, v2Dir, topicsDir, groupsDir, offsetsDir}

// rows visits the names of a table's rows with their JSON.
type rows func(visit func(name, value []byte) error) error

func noRows(func(_, _ []byte) error) error { return nil }

func (j *job) family(dir, family string) rows {
	return func(visit func(name, value []byte) error) error { return j.each(dir, family, visit) }
}

// separateForm is the index in rocksDBForms of the form with one database for each table.
const separateForm = 2

// rocksDBForms returns RocketMQ's three arrangements of RocksDB.
func (j *job) rocksDBForms() []form {
	in := func(dir, family, versions string) *tableCopy {
		return &tableCopy{place: dir, rows: j.family(dir, family), versions: j.family(dir, versions), forbidden: j.family(dir, "forbidden")}
	}
	single := func(family string) *tableCopy { return in(singleDir, family, family+"Version") }
	separate := func(dir string) *tableCopy { return in(dir, "", "kvDataVersion") }
	v2 := func(table string, content rows) *tableCopy {
		return &tableCopy{place: v2Dir, rows: content, versions: j.v2Version(table), forbidden: noRows}
	}
	return []form{
		{v2(v2Topics, j.v2Named(v2Topics)), v2(v2Groups, j.v2Named(v2Groups)), v2(v2Offsets, j.v2Offsets)},
		{single("topic"), single("subscriptionGroup"), single("consumerOffset")},
		separateForm: {separate(topicsDir), separate(groupsDir), separate(offsetsDir)},
	}
}

type dataVersion struct {
	Counter      int64 `json:"counter"`
	StateVersion int64 `json:"stateVersion"`
	Timestamp    int64 `json:"timestamp"`
}

func (j *job) convertTables() error {
	var names []string
	var place string
	for table, c := range j.tables {
		if !c.inRocksDB() {
			continue
		}
		names, place = append(names, tableNames[table]), cmp.Or(place, c.place)
		version := c.version
		version.Timestamp = c.changedAt()
		for _, name := range tableFiles[table] {
			if err := j.create(name, 0o644, func(out *os.File) error { return writeTable(out, version, j.members(name, c)) }); err != nil {
				return err
			}
		}
	}
	if len(names) > 0 {
		j.converted("RocksDB "+strings.Replace(strings.Join(names, " and "), " and", ",", max(0, len(names)-2)), place)
	}
	if j.tables[offsetTable].inRocksDB() && j.report.LightOffsets == 0 {
		return j.to.Remove(lightOffsetsFile)
	}
	return nil
}

// members returns the content of a JSON file.
func (j *job) members(file string, c *tableCopy) []member {
	switch file {
	case topicsFile:
		return []member{{"topicConfigTable", c.rows}}
	case groupsFile:
		return []member{{"subscriptionGroupTable", c.rows}, {"forbiddenTable", c.forbidden}}
	case offsetsFile:
		return []member{{"offsetTable", offsetsOf(c.rows, false)}}
	}
	return []member{{"offsetTable", counted(offsetsOf(c.rows, true), &j.report.LightOffsets)}}
}

// parseOffsets returns the offsets of a row by queue.
func parseOffsets(name, value []byte) (map[int32]int64, error) {
	var row struct{ OffsetTable map[int32]int64 }
	if err := fastjson.Unmarshal(value, &row); err != nil {
		return nil, fmt.Errorf("the offsets of %q: %w", name, err)
	}
	return row.OffsetTable, nil
}

// offsetsOf returns the offsets in light queues, or the others, as a JSON file has them.
func offsetsOf(all rows, light bool) rows {
	return func(visit func(name, value []byte) error) error {
		return all(func(name, value []byte) error {
			if lightname.Is(name) != light {
				return nil
			}
			offsets, err := parseOffsets(name, value)
			if err != nil {
				return err
			}
			table, _ := json.Marshal(offsets) // numbers cannot fail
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
func writeTable(out *os.File, v dataVersion, members []member) error {
	w := bufio.NewWriter(out)
	version, _ := json.Marshal(v) // numbers cannot fail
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
	v2Offsets = "\x01\x00\x01"
	v2Topics  = "\x01\x00\x03"
	v2Groups  = "\x01\x00\x04"

	v2VersionKind = "\x01"
	v2RowKind     = "\x02"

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
func (j *job) v2Version(table string) rows {
	return func(visit func(name, value []byte) error) error {
		return j.eachV2(table+v2VersionKind, func(key, value []byte) error {
			var numbers [3]int64
			if _, err := binary.Decode(value, binary.BigEndian, &numbers); err != nil {
				return unknownEntry("a data version", key)
			}
			version, _ := json.Marshal(dataVersion{StateVersion: numbers[0], Timestamp: numbers[1], Counter: numbers[2]})
			return visit(key, version)
		})
	}
}

func (j *job) v2Named(table string) rows {
	return func(visit func(name, value []byte) error) error {
		return j.eachV2(table+v2RowKind, func(key, value []byte) error {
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
	err := j.eachV2(v2Offsets+v2RowKind, func(key, value []byte) error {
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
