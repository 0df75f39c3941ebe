package finding

// A Kind names a cause. It is the label "kind" of wheelmq_findings.
type Kind string

// The kinds, each cause before its effects.
var (
	UnreadDeleted   = define("unread-deleted", Degraded, "disk-full")
	DiskFilling     = define("disk-filling", Warning, "disk-full")
	UnreadAtRisk    = define("unread-at-risk", Warning, "disk-full")
	ConsumerRefused = define("consumer-refused", Warning, "cannot-connect")
	ClientRefused   = define("client-refused", Warning, "cannot-connect")
	QueueBlocked    = define("queue-blocked", Warning, "consumers-behind")
)

type row struct {
	severity Severity
	runbook  string
}

var rows = make(map[Kind]row)

func define(kind Kind, severity Severity, runbook string) Kind {
	rows[kind] = row{severity, runbook}
	return kind
}

// Found returns a finding of this kind.
func (k Kind) Found(evidence, cure string) Finding {
	return Finding{Kind: k, Severity: rows[k].severity, Evidence: evidence, Cure: cure, Runbook: rows[k].runbook}
}

// About limits a finding to a consumer group and a topic. Either may be empty.
func (f Finding) About(group, topic string) Finding {
	f.Group, f.Topic = group, topic
	return f
}
