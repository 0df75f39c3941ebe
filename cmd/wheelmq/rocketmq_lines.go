package main

import (
	"cmp"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/config"
)

// printStartLines prints RocketMQ's line for each part that runs. Start scripts and Testcontainers wait for these lines.
func printStartLines(out io.Writer, ready readyNotice, cfg *config.Config) {
	const success = "boot success. serializeType=JSON"
	if _, port, err := net.SplitHostPort(ready.NameServer); err == nil {
		fmt.Fprintf(out, "The Name Server %s, address %s:%s\n", success, cmp.Or(cfg.BindAddress, "0.0.0.0"), port)
	}
	if ready.Controller != "" {
		fmt.Fprintln(out, "The Controller Server", success)
	}
	if host, port, err := net.SplitHostPort(ready.Broker); err == nil {
		line := fmt.Sprintf("The broker[%s, %s:%s] %s", cfg.BrokerName, cmp.Or(cfg.BrokerIP1, host), port, success)
		if cfg.NamesrvAddr != "" {
			line += " and name server is " + cfg.NamesrvAddr
		}
		fmt.Fprintln(out, line)
	}
	if ready.GRPC != "" {
		now := time.UnixMilli(clock.WallMillis(clock.Real{}))
		fmt.Fprintln(out, now.Format("Mon Jan 02 15:04:05 MST 2006"), "rocketmq-proxy startup successfully")
	}
}
