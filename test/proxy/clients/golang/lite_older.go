//go:build older

package main

import (
	"errors"
	"time"

	rocketmq "github.com/apache/rocketmq-clients/golang/v5"

	"github.com/wheelmq/wheelmq/test/proxy/clients"
)

// Older versions of the client have no lite topics.

func (*driver) litePush(*clients.Command) error { return errors.ErrUnsupported }

func suspend(time.Duration) rocketmq.ConsumerResult { return rocketmq.FAILURE }

func setLiteTopic(*rocketmq.Message, string) {}

func liteTopicOf(*rocketmq.MessageView) string { return "" }
