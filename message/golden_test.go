package message_test

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/message"
)

// goldenRecords are the bodies of the recorded pulls: records as the real 5.5.0 stored them.
func goldenRecords(tb testing.TB) [][]byte {
	tb.Helper()
	files, err := filepath.Glob("../test/golden/frames/*.jsonl.gz")
	require.True(tb, err == nil && len(files) != 0, "golden frames: %v, %v", files, err)
	var all [][]byte
	for _, file := range files {
		f, err := os.Open(file)
		require.NoError(tb, err)
		defer f.Close()
		unzipped, err := gzip.NewReader(f)
		require.NoError(tb, err)
		lines := bufio.NewScanner(unzipped)
		lines.Buffer(nil, 16<<20)
		for lines.Scan() {
			var row struct {
				Kind                   string
				Code, ReqCode, BodyLen int
				RawHex                 string
				RawTruncated           bool
			}
			require.NoError(tb, json.Unmarshal(lines.Bytes(), &row))
			if row.Kind != "response" || row.ReqCode != 11 || row.Code != 0 || row.RawTruncated {
				continue
			}
			raw, err := hex.DecodeString(row.RawHex)
			require.NoError(tb, err)
			for rest := raw[len(raw)-row.BodyLen:]; len(rest) > 0; {
				n := int(binary.BigEndian.Uint32(rest))
				require.True(tb, n > 0 && n <= len(rest), "%s: a record of %d bytes in %d", file, n, len(rest))
				all = append(all, rest[:n])
				rest = rest[n:]
			}
		}
	}
	return all
}

// RocketMQ's records parse and encode to the same bytes.
func TestEncode_Golden(t *testing.T) {
	t.Parallel()
	records := goldenRecords(t)
	require.AtLeast(t, len(records), 50, "golden records")
	for i, b := range records {
		v, err := message.ParseVerify(b)
		require.NoError(t, err, "record %d", i)
		out := encode(recordOf(&v))
		assert.True(t, bytes.Equal(out, b), "record %d:\n got %x\nwant %x", i, out, b)
	}
}
