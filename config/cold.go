package config

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/wheelmq/wheelmq/internal/base/collect"
)

// ColdReads holds the keys for reads of messages that are not in memory.
type ColdReads struct {
	DataReadAheadEnable       bool   `key:"dataReadAheadEnable" live:"true" group:"true" default:"true" doc:"load the next messages of a group that reads from the disk before it asks for them"`
	ColdDataFlowControlEnable bool   `key:"coldDataFlowControlEnable" live:"true" group:"true" default:"false" doc:"slow the pulls of a group that reads more from the disk than its threshold"`
	CgColdReadThreshold       int64  `key:"cgColdReadThreshold" live:"true" group:"true" default:"3145728" doc:"bytes that one group may read from the disk in 5 s"`
	GlobalColdReadThreshold   int64  `key:"globalColdReadThreshold" live:"true" group:"true" default:"104857600" doc:"bytes that all groups together may read from the disk in 5 s"`
	ColdReadGroupThresholds   string `key:"coldReadGroupThresholds" live:"true" group:"true" default:"" doc:"replaces cgColdReadThreshold for some groups: group:bytes, several separated by ;"`
	ColdCtrStrategyEnable     bool   `key:"coldCtrStrategyEnable" live:"true" group:"true" default:"false" doc:"raise the thresholds of the other groups while globalColdReadThreshold has room"`
	UsePIDColdCtrStrategy     bool   `key:"usePIDColdCtrStrategy" live:"true" group:"true" default:"true" doc:"raised thresholds aim at 80 % of globalColdReadThreshold instead of all of it"`
}

// GroupThresholds parses coldReadGroupThresholds.
func (c *ColdReads) GroupThresholds() (map[string]int64, error) {
	thresholds, bad := parseNumbersByName(c.ColdReadGroupThresholds)
	if bad != "" {
		return nil, fmt.Errorf("coldReadGroupThresholds: %.300q is not a group, a colon and a number of bytes, or repeats a group", bad)
	}
	return thresholds, nil
}

// GroupThresholdsPair returns the setting of coldReadGroupThresholds that holds the given thresholds.
func GroupThresholdsPair(thresholds map[string]int64) Pair {
	entries := collect.Map(slices.Sorted(maps.Keys(thresholds)), func(group string) string { return fmt.Sprint(group, ":", thresholds[group]) })
	return Pair{Key: "coldReadGroupThresholds", Value: strings.Join(entries, ";")}
}

func (c *Config) checkColdReads() error {
	if _, err := c.GroupThresholds(); err != nil {
		return fmt.Errorf("config: %w", err)
	}
	return nil
}
