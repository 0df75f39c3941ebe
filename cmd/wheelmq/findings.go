package main

import (
	"github.com/spf13/cobra"

	"github.com/wheelmq/wheelmq/internal/model/finding"
)

// shownFindings bounds the findings of one kind in a table.
const shownFindings = 10

func (t *table) findings(list []finding.Finding) {
	list = finding.Shorten(list, shownFindings)
	for i, f := range list {
		t.row(string(f.Severity), f.Text())
		t.row("", "-> "+f.Cure)
		if i+1 == len(list) || list[i+1].Runbook != f.Runbook {
			t.row("", "   "+f.Runbook)
		}
	}
}

func addContextToCures(cmd *cobra.Command, list []finding.Finding) {
	for i, f := range list {
		list[i].Evidence, list[i].Cure = withContext(cmd, f.Evidence, f.Command), withContext(cmd, f.Cure, f.Command)
	}
}
