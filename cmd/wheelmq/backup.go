package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/url"
	"strings"

	"github.com/spf13/cobra"

	"github.com/wheelmq/wheelmq/internal/app/httpapi"
	"github.com/wheelmq/wheelmq/internal/app/operations"
	"github.com/wheelmq/wheelmq/internal/disk/filename"
	"github.com/wheelmq/wheelmq/internal/text/plural"
	"github.com/wheelmq/wheelmq/store/backup"
)

type backupResult struct {
	backup.Summary
	Broker string `json:"broker,omitempty"` // the name of its group
	Copied int64  `json:"copied,omitempty"` // bytes
	// Damaged counts the records that were damaged in the server's store.
	Damaged int `json:"damaged,omitempty"`
}

func warnOfDamage(cmd *cobra.Command, records int) {
	if records > 0 {
		cmd.PrintErrf("wheelmq: warning: the backup contains %s, which a restored server will not deliver; see wheelmq scrub\n",
			plural.Count(records, "damaged record"))
	}
}

func (r backupResult) print(cmd *cobra.Command, done string) error {
	warnOfDamage(cmd, r.Damaged)
	return printResult(cmd, r, func(out *table) {
		if r.Broker != "" {
			out.row("broker:", r.Broker)
		}
		out.row(done+":", "the store as of "+instantText(r.TimeMs)+", up to log offset "+number(r.LogEnd))
		if r.Copied > 0 {
			out.row("copied:", number(r.Copied)+" bytes")
		}
	})
}

// withBackup opens a backup directory and shows the progress of use.
func withBackup(
	cmd *cobra.Command, path string, open func(string) (*backup.Dir, error), use func(*backup.Dir) error,
) (backupResult, error) {
	dir, err := open(path)
	if err != nil {
		return backupResult{}, err
	}
	bar := newProgress(cmd.ErrOrStderr(), "read")
	defer bar.end()
	dir.Progress = bar.show
	err = use(dir)
	return backupResult{Summary: dir.Summary(), Damaged: dir.Damaged()}, errors.Join(err, dir.Close())
}

func backupCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "backup DIR", Short: "Back up the store of a running server", Args: cobra.ExactArgs(1),
		Long: "Back up the store of a running server to DIR. Later backups to the same DIR are incremental: they skip unchanged files\n" +
			"and replace the previous backup only when they are complete.\n" +
			"With -n and multiple broker groups, each master is backed up to DIR/NAME. Over HTTP, only that server is backed up.\n\n" +
			"Exit codes: 0 success, 5 request rejected (with -n), 6 server unreachable, 9 a broker group was unavailable, 1 other error.",
	}
	server := newAdminClient(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if server.namesrv != "" {
			return withExitCode(server.backUpGroups(cmd, args[0]))
		}
		return server.backUpServer(cmd, args[0])
	}
	return cmd
}

// receiveBackup stores the stream that open returns for the files that the directory has.
func receiveBackup(cmd *cobra.Command, path string, open func(known []string) (io.ReadCloser, error)) (backupResult, error) {
	var copied int64
	result, err := withBackup(cmd, path, backup.Create, func(dir *backup.Dir) error {
		stream, err := open(append([]string{}, dir.Versions()...))
		if err != nil {
			return err
		}
		defer stream.Close()
		copied, err = dir.Receive(stream)
		return err
	})
	result.Copied = copied
	return result, err
}

func (t *adminClient) backUpServer(cmd *cobra.Command, path string) error {
	if err := t.refuseBroker(cmd); err != nil {
		return err
	}
	result, err := receiveBackup(cmd, path, func(known []string) (io.ReadCloser, error) {
		body, _ := json.Marshal(map[string][]string{"known": known}) // plain data cannot fail
		return t.open(cmd.Context(), httpapi.Backup, nil, body)
	})
	if err != nil {
		return err
	}
	result.Broker = t.header.Get(httpapi.BrokerHeader)
	if others := t.header.Get(httpapi.OtherBrokersHeader); others != "" {
		cmd.PrintErrln(oneLine("wheelmq: warning: the backup contains " + result.Broker + ", not " + others + "; use -n to back up every broker group"))
	}
	return result.print(cmd, "saved")
}

// backUpGroups copies one group into path, or each of several into a directory of its name.
func (t *adminClient) backUpGroups(cmd *cobra.Command, path string) error {
	view, err := t.view(cmd.Context())
	if err != nil {
		return err
	}
	t.leftOut.addAll(view.LeftOut)
	receive := func(m *operations.Member, path string) (backupResult, error) {
		result, err := receiveBackup(cmd, path, func(known []string) (io.ReadCloser, error) { return m.Backup(cmd.Context(), known) })
		result.Broker = m.Name
		return result, err
	}
	if t.broker != "" || !view.Several() {
		result, err := receive(view.Home(), path)
		if err != nil {
			return err
		}
		return cmp.Or(result.print(cmd, "saved"), t.leftOut.take())
	}
	if old, err := backup.Open(path); err == nil {
		return errors.Join(fmt.Errorf("%s contains the backup of a single broker: specify a new directory, or select that broker with --broker", path), old.Close())
	}
	results := []backupResult{}
	for _, m := range view.Members() {
		result, err := receive(m, filename.Join(path, directoryName(m.Name)))
		if err != nil {
			t.leftOut.add(m.Name, err)
			continue
		}
		results = append(results, result)
	}
	return cmp.Or(printBackups(cmd, results), t.leftOut.take())
}

// directoryName keeps the name of a broker, which anybody may have registered, from leaving the backup's directory.
func directoryName(broker string) string {
	name := url.PathEscape(broker)
	if strings.Trim(name, ".") == "" {
		return "%2E" + name
	}
	return name
}

func printBackups(cmd *cobra.Command, results []backupResult) error {
	if wantsJSON(cmd) {
		return indented(cmd.OutOrStdout(), map[string][]backupResult{"brokers": results})
	}
	var errs []error
	for _, r := range results {
		errs = append(errs, r.print(cmd, "saved"))
	}
	return errors.Join(errs...)
}
