package config

// LiteTopics holds the broker's keys for lite topics.
type LiteTopics struct {
	MaxLiteSubscriptionCount          int64 `key:"maxLiteSubscriptionCount" live:"true" group:"true" default:"100000" min:"0" max:"1000000000" doc:"subscriptions of all clients to lite topics above which a client cannot add one"`
	LiteSubscriptionCheckTimeoutMills int64 `key:"liteSubscriptionCheckTimeoutMills" live:"true" group:"true" default:"180000" min:"1" max:"86400000" doc:"ms without a pop or a subscription after which a lite consumer's set is dropped"`
	LiteSubscriptionCheckInterval     int64 `key:"liteSubscriptionCheckInterval" live:"true" group:"true" default:"120000" min:"1" max:"86400000" doc:"ms between two checks for such consumers"`
	MinLiteTTL                        int64 `key:"minLiteTTl" live:"true" group:"true" default:"900000" min:"0" max:"31536000000" doc:"ms after its last send, and after a start, before which no lite topic expires"`
	LiteTTLCheckInterval              int64 `key:"liteTtlCheckInterval" live:"true" group:"true" default:"120000" min:"1" max:"86400000" doc:"ms by which a lite topic may expire late; it is at most 1 ms for each lite topic of its parent"`
}
