package main

import (
	"fmt"
	"net/http"
	"net/url"

	"github.com/spf13/cobra"

	"github.com/wheelmq/wheelmq/control"
)

// pointToNamed tells a user whose key has matched no message that a named timer has that key.
func (t *adminClient) pointToNamed(cmd *cobra.Command, topic, key onceFlag) {
	if key == "" || t.store != "" {
		return
	}
	query := url.Values{"prefix": {string(key)}}
	if topic != "" {
		query.Set("topic", string(topic))
	}
	var page control.NamedPage
	if _, err := t.call(cmd.Context(), http.MethodGet, "named", query, &page); err != nil {
		return // the command has its result, with or without the hint
	}
	for _, n := range page.Timers {
		if n.Key == string(key) {
			cmd.PrintErrln(oneLine(fmt.Sprintf("wheelmq: %q is the WMQ_TIMER_KEY of a message for %s, and this command looks at KEYS: "+
				"use wheelmq timers named, and its commands end and change", n.Key, n.Topic)))
			return
		}
	}
}
