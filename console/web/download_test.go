package web

import (
	"encoding/csv"
	"strings"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/console/locale"
	"github.com/wheelmq/wheelmq/internal/app/messageline"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/message"
)

func TestCSVGivesAPausedTimerNoDueTime(t *testing.T) {
	var file strings.Builder
	write, err := openTable(&request{Locale: locale.Locale{Zone: time.UTC}}, &file)
	require.NoError(t, err)
	paused := admin.Message{Properties: map[string]string{message.PropertyTimerPaused: "true"}}
	require.NoError(t, write(&messageline.Line{Message: paused, DueMs: time.Date(2031, 1, 2, 0, 0, 0, 0, time.UTC).UnixMilli()}))
	assert.False(t, strings.Contains(file.String(), "2031"), file.String())
	assert.True(t, strings.HasSuffix(file.String(), ",The timer is paused.\n"), file.String())
}

func TestCSVCellsStayText(t *testing.T) {
	long := strings.Repeat("😀", 16_000)
	for body, want := range map[string][2]string{
		"订单,\"一\"\n二": {"订单,\"一\"\n二"}, "42": {"42"}, "a=b": {"a=b"}, "": {""},
		"=1+1": {"'=1+1"}, "+1": {"'+1"}, "-1": {"'-1"}, "@a": {"'@a"}, "\t \n=1": {"'\t \n=1"}, "＝1": {"'＝1"},
		"007": {"'007"}, "123456789012345678": {"'123456789012345678"}, "12E5": {"'12E5"},
		"0.1234567890123456789": {"'0.1234567890123456789"}, "1,234,567,890.12": {"'1,234,567,890.12"}, " 007 ": {"' 007 "},
		"1.5e-3": {"'1.5e-3"}, "00.5": {"'00.5"}, "0.5": {"0.5"}, "12345678.901": {"12345678.901"}, "192.168.100.200": {"192.168.100.200"},
		"\xf8\x00": {"'+AA=", "The body is in base64."}, long + "=1": {long, "A cell is cut; JSON lines have all of it."},
	} {
		var file strings.Builder
		write, err := openTable(&request{Locale: locale.Locale{Zone: time.UTC}}, &file)
		require.NoError(t, err)
		require.NoError(t, write(&messageline.Line{Message: admin.Message{Body: []byte(body)}}))
		rows, err := csv.NewReader(strings.NewReader(file.String())).ReadAll()
		require.NoError(t, err)
		assert.Equal(t, [2]string(rows[1][8:]), want, "%.20q", body)
	}
}
