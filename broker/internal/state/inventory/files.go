package inventory

import (
	"github.com/wheelmq/wheelmq/internal/disk/carried"
	"github.com/wheelmq/wheelmq/store"
)

// The files whose loss can put retention in doubt, beside store.RetentionFile.
const (
	Topics   = "config/topics.json"
	Settings = "config/wheelmqConfig.json"
)

// timers is the one name that the server removes by itself, when it stops without a pending timer.
const timers = "timer"

// meanings lists the files that no start can rebuild in full, each with the consequence of a loss.
var meanings = map[string]string{
	Topics:   "topics have lost their permissions and attributes, and empty topics are gone",
	Settings: "the settings that were changed at run time are gone",

	store.RetentionFile: "purged messages may be back, and a reserve.time below fileReservedTime must be set again",
	store.MetaFile:      "the queues are rebuilt, those of deleted topics too, and the store counts as another one",
	store.ImportFile:    "a new replica may repeat imported timers",

	"config/subscriptionGroup.json":        "groups are made anew on use, with default settings",
	"config/consumerOffset.json":           "groups start as new ones, and may skip or repeat messages",
	"config/delayOffset.json":              "messages with a delay level may be delivered again",
	"config/topicQueueMapping.json":        "static topics must be mapped again",
	"config/messageRequestMode.json":       "all groups use the default request mode",
	"config/wheelmqClock.json":             "pending delays have moved if the wall clock was ever stepped",
	"config/wheelmqSubscriptions.json":     "subscriptions are unknown until their clients report again",
	"config/wheelmqLiteSubscriptions.json": "subscriptions are unknown until their clients report again",
	"config/wheelmqJobs.json":              "no job continues, and resent dead letters are listed again",
	"config/wheelmqDeletions.json":         "what waited for a deleted topic may reach its successor",
	"config/wheelmqChanges.json":           "the last offset resets may be repeated",
	"config/wheelmqParked.json":            "handled parked messages are listed again",
	"config/users":                         "the stored users are gone",
	"config/acls":                          "the stored permissions are gone",
	"namesrv/kvConfig.json":                "the KV configuration is empty",

	carried.Dir: "messages that have outlived the log may be gone, which wheelmq scrub start finds out",
	"pop":       "popped messages without an acknowledgement may not return",
	timers:      "timers that are older than the log are gone",
}
