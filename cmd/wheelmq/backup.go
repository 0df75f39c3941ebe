package main

import (
	"errors"
	"net/http"

	"github.com/spf13/cobra"

	"github.com/wheelmq/wheelmq/internal/plural"
	"github.com/wheelmq/wheelmq/store/backup"
)

type backupResult struct {
	backup.Summary
	Copied int64 `json:"copied,omitempty"` // bytes
	// Damaged counts the records that were damaged in the server's store.
	Damaged int `json:"damaged,omitempty"`
}

func (r backupResult) print(cmd *cobra.Command, asJSON bool, done string) error {
	if r.Damaged > 0 {
		cmd.PrintErrf("wheelmq: warning: the backup holds %s, which a restored store withholds; see wheelmq scrub\n",
			plural.Count(r.Damaged, "damaged record"))
	}
	if asJSON {
		return indented(cmd.OutOrStdout(), r)
	}
	return printTable(cmd.OutOrStdout(), func(out *table) {
		out.row(done+":", "the store as of "+instantText(r.TimeMs)+", up to log offset "+number(r.LogEnd))
		if r.Copied > 0 {
			out.row("copied:", number(r.Copied)+" bytes")
		}
	})
}

// withBackup opens a backup directory and shows the progress of use.
func withBackup(cmd *cobra.Command, open func(string) (*backup.Dir, error), use func(*backup.Dir) error) (backupResult, error) {
	dir, err := open(cmd.Flags().Arg(0))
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
	var server timersClient
	cmd := &cobra.Command{
		Use: "backup DIR", Short: "Copy the store of a running server", Args: cobra.ExactArgs(1),
		Long: "Copy the store of a running server into DIR. A later backup into the same DIR skips the log files that DIR has,\n" +
			"and replaces the earlier backup only when it is complete.\n\n" +
			"Exit codes: 0 done, 5 the server refused, 6 no server answers, 1 anything else.",
	}
	server.add(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		var copied int64
		result, err := withBackup(cmd, backup.Create, func(dir *backup.Dir) error {
			body := map[string][]string{"known": append([]string{}, dir.Versions()...)}
			stream, err := server.open(cmd.Context(), http.MethodPost, "backup", nil, body)
			if err != nil {
				return err
			}
			defer stream.Close()
			copied, err = dir.Receive(stream)
			return err
		})
		if err != nil {
			return err
		}
		result.Copied = copied
		return result.print(cmd, server.json, "saved")
	}
	return cmd
}

func restoreCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "restore DIR", Short: "Turn a backup into a store directory", Args: cobra.ExactArgs(1),
		Example: "  wheelmq restore /backups/mq --to /var/lib/wheelmq\n  wheelmq restore /backups/mq --check",
	}
	to := cmd.Flags().String("to", "", "the store directory, new or empty")
	only := cmd.Flags().Bool("check", false, "only verify the checksums")
	asJSON := cmd.Flags().Bool("json", false, "print JSON")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if *only == (*to != "") {
			return errors.New("want either --to STORE or --check")
		}
		done, use := "restored", func(dir *backup.Dir) error { return dir.Restore(*to) }
		if *only {
			done, use = "verified", (*backup.Dir).Verify
		}
		result, err := withBackup(cmd, backup.Open, use)
		if err != nil {
			return err
		}
		return result.print(cmd, *asJSON, done)
	}
	return cmd
}
