package main

import (
	"path/filepath"
	"testing"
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
