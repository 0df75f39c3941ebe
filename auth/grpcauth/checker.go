// Package grpcauth (internal to WheelMQ) applies access control to the messages of apache.rocketmq.v2.MessagingService.
package grpcauth

import (
	"context"
	"encoding/hex"
	"errors"
	"net"
	"net/netip"
	"strings"
	"sync"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/protobuf/proto"

	"github.com/wheelmq/wheelmq/auth"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/remoting/signature"
)

// A Checker checks received messages. It is safe for concurrent use.
type Checker struct {
	Guard     *auth.Guard
	Waivers   map[string]auth.Waiver
	Window    time.Duration // how far the signed date may be off; 0 accepts every date
	WireClock clock.Clock

	streams sync.Map // Done channels of the telemetry streams that began within the window
}

// Check returns an error unless the caller in ctx may send request.
func (c *Checker) Check(ctx context.Context, request proto.Message) (err error) {
	name := proto.MessageName(request)
	given, flaw := parseCredentials(ctx)
	reason := auth.Malformed
	claim := auth.Claim{AccessKey: []byte(given.accessKey), From: peerAddr(ctx), Request: string(name.Name())}
	caller := c.Guard.Identify(claim, func(key *signature.Key) bool {
		if flaw != nil || !key.VerifyText(given.date, given.sum) {
			return false
		}
		reason, flaw = auth.Expired, c.checkDate(ctx, request, given.date)
		return flaw == nil
	})
	defer func() { note(&caller, request, err) }()
	waiver := c.Waivers[string(name)]
	if flaw != nil && !caller.Known() && waiver&auth.WaiveAuthentication == 0 {
		return caller.Refuse(reason, flaw.Error())
	}
	authorize, err := caller.Admit(waiver)
	if err != nil {
		return err
	}
	r := requirement{caller: &caller, waived: !authorize}
	if !r.apply(request) {
		return caller.Refuse(auth.NoRule, "")
	}
	return r.err
}

type credentials struct {
	accessKey, date string
	sum             []byte
}

// A remark is an error in RocketMQ's words.
type remark string

func (r remark) Error() string { return string(r) }

const (
	errNoDate    = remark("datetime is null.")
	errHeader    = remark("authentication header is incorrect.")
	errSignature = remark("create authentication context error.")
)

// parseCredentials reads "MQv2-HMAC-SHA1 Credential=ak[/...], SignedHeaders=x-mq-date-time, Signature=hex".
func parseCredentials(ctx context.Context) (c credentials, err error) {
	authorization := header(ctx, "authorization")
	if authorization == "" {
		return c, nil
	}
	c.date = header(ctx, "x-mq-date-time")
	if c.date == "" {
		return c, errNoDate
	}
	_, members, ok := strings.Cut(authorization, " ")
	if !ok {
		return c, errHeader
	}
	for member := range strings.SplitSeq(members, ",") {
		switch key, value, _ := strings.Cut(strings.TrimSpace(member), "="); key {
		case "Credential":
			c.accessKey, _, _ = strings.Cut(value, "/")
		case "Signature":
			if c.sum, err = hex.DecodeString(value); err != nil {
				return c, errSignature
			}
		}
	}
	return c, nil
}

// User returns the user whom the call in ctx claims. Check verifies that.
func User(ctx context.Context) string {
	given, _ := parseCredentials(ctx) // Check refuses a flaw
	return given.accessKey
}

func header(ctx context.Context, name string) string {
	if values := metadata.ValueFromIncomingContext(ctx, name); len(values) > 0 {
		return values[0]
	}
	return ""
}

// peerAddr returns the address of the connection. Headers never decide it.
func peerAddr(ctx context.Context) netip.Addr {
	if p, ok := peer.FromContext(ctx); ok {
		if tcp, ok := p.Addr.(*net.TCPAddr); ok {
			return tcp.AddrPort().Addr()
		}
	}
	return netip.Addr{}
}

var errExpired = errors.New("x-mq-date-time is further from the server's clock than grpcSignatureWindowMillis allows")

func (c *Checker) checkDate(ctx context.Context, request proto.Message, date string) error {
	if c.Window == 0 {
		return nil
	}
	// A stream is signed once, at its start.
	_, stream := request.(*v2.TelemetryCommand)
	if _, begun := c.streams.Load(ctx.Done()); stream && begun {
		return nil
	}
	if !c.isCurrent(date) {
		return errExpired
	}
	if stream {
		c.streams.Store(ctx.Done(), nil)
		context.AfterFunc(ctx, func() { c.streams.Delete(ctx.Done()) })
	}
	return nil
}

// isCurrent reports whether a signed date lies within the window.
func (c *Checker) isCurrent(date string) bool {
	now := time.UnixMilli(c.WireClock.NowMillis())
	// The Rust client names its zone.
	if signed, err := time.Parse(time.RFC3339, date); err == nil {
		return signed.Sub(now).Abs() <= c.Window
	}
	// Most other clients write their local time with a literal Z, so every time zone has to fit.
	signed, err := time.Parse("20060102T150405Z", date)
	offset := signed.Sub(now)
	zone := offset.Round(15 * time.Minute)
	return err == nil && zone >= -12*time.Hour && zone <= 14*time.Hour && (offset-zone).Abs() <= c.Window
}
