package operations

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/remoting"
)

// request is the body of remoting.Operate and remoting.ReadBackup. It starts a task, or names one to read on.
type request struct {
	Operation string          `json:"operation,omitempty"`
	Input     json.RawMessage `json:"input,omitempty"`
	Signature []byte          `json:"signature,omitempty"` // with the admin token; reading on needs only the task's name
	Task      string          `json:"task,omitempty"`
	Cancel    bool            `json:"cancel,omitempty"`
}

// The fields of an answer. Its body is a piece of the output.
const (
	taskField  = "task" // absent from the last answer
	errorField = "error"
	kindField  = "kind"
)

// A stream reads the output of a task on another server. The task's error follows the output.
type stream struct {
	ctx    context.Context
	member *Member
	code   int32
	task   string // empty after the last piece
	piece  []byte
	end    error // what Read returns after the last piece
}

func openStream(ctx context.Context, m *Member, operation string, input any) (*stream, error) {
	s := &stream{ctx: ctx, member: m, code: remoting.Operate}
	if operation == backupOperation {
		s.code = remoting.ReadBackup
	}
	encoded, err := json.Marshal(input)
	if err != nil {
		return nil, fmt.Errorf("the input of %s: %w", operation, err)
	}
	first := request{Operation: operation, Input: encoded}
	first.Signature = first.sign(s.code, m.cluster.Token)
	return s, s.fetch(first)
}

func (s *stream) fetch(req request) error {
	body, _ := json.Marshal(req) // plain data cannot fail
	reply, err := s.member.cluster.Client.Ask(s.ctx, s.member.Addr, s.code, body)
	if refusal, ok := errors.AsType[*remoting.Error](err); ok && refusal.Code == remoting.RequestCodeNotSupported {
		return fmt.Errorf("%w: %s runs RocketMQ or an older WheelMQ", control.ErrRefused, s.member.Addr)
	} else if ok {
		return fmt.Errorf("%w by %s: %w", control.ErrRefused, s.member.Addr, err)
	} else if err != nil {
		return err
	}
	task, _ := reply.Ext.Get(taskField)
	kind, _ := reply.Ext.Get(kindField)
	s.task = string(task)
	s.piece, s.end = reply.Body, io.EOF
	if text, failed := reply.Ext.Get(errorField); failed {
		s.end = &worded{string(text), firstKind(func(k Kind) bool { return k.wire != "" && k.wire == string(kind) }).Err}
	}
	return nil
}

func (s *stream) Read(into []byte) (int, error) {
	for len(s.piece) == 0 {
		if s.task == "" {
			return 0, s.end
		}
		if err := s.fetch(request{Task: s.task}); err != nil {
			return 0, err
		}
	}
	n := copy(into, s.piece)
	s.piece = s.piece[n:]
	return n, nil
}

// Close cancels a task that has more output.
func (s *stream) Close() error {
	if s.task != "" {
		s.ctx = context.WithoutCancel(s.ctx)
		_ = s.fetch(request{Task: s.task, Cancel: true}) // otherwise the task expires
	}
	return nil
}
