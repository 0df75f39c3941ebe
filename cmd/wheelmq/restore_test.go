package main

import (
	"context"
	"path/filepath"
	"testing"

	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/internal/bucket/archive"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

func TestRestore_RefusesWhatItCannotDo(t *testing.T) {
	t.Parallel()
	empty, store := "restore file://"+t.TempDir(), " --to "+filepath.Join(t.TempDir(), "store")
	for line, says := range map[string]string{
		empty:                                       "want one of",
		empty + " --list --check":                   "want one of",
		empty + " --list" + store:                   "want one of",
		empty + " --check --at -1m":                 "need --to",
		empty + " --follow --at -1m" + store:        "cannot go with",
		empty + " --at 15:07:05" + store:            "the day is missing",
		empty + " --at +10m" + store:                "want a time in the past",
		empty + " --list":                           "there is no backup",
		empty + "/none --list":                      "does not exist",
		empty + " --list --set backupKeyFile=/none": "backupKeyFile",
		empty + " --list --set backupKeyFil=/none":  "backupKeyFile",
		"restore ftp://host/mq --list":              "s3://",
		"restore " + t.TempDir() + " --list":        "--list needs the backupTo",
	} {
		expect(t, 1, says, line)
	}
}

func TestRestore_NamesTheTimeThatContinuesIt(t *testing.T) {
	t.Parallel()
	c, cmd := config.Default(), restoreCommand()
	c.BackupTo = "file://" + t.TempDir()
	ctx, interrupt := context.WithCancel(t.Context())
	interrupt()
	cmd.SetContext(ctx)
	r := archive.Restore{Archive: require.Value(archive.Open(c))(t), Dir: t.TempDir(), AtMs: 1000}
	require.ErrorContains(t, runRestore(cmd, &r), "--at 1970-01-01T00:00:01.000Z")
}
