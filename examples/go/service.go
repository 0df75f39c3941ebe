// Package orders closes orders that are not paid in time, and bills those that are.
package orders

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/primitive"
)

// The topics and consumer groups of the service. The body of each message is an order ID.
const (
	TimeoutTopic = "order-timeout"
	PaidTopic    = "order-paid"
	ClosingGroup = "closing"
	BillingGroup = "billing"
)

// PaymentWindow is how long an order waits for its payment.
const PaymentWindow = 30 * time.Minute

// ErrNotOpen is returned for an order that can no longer be paid or canceled.
var ErrNotOpen = errors.New("the order is not open")

// Config holds the dependencies of a Service.
type Config struct {
	NameServer string
	Database   Database
	// SendInvoice is retried until it succeeds, or until its message becomes a dead letter.
	SendInvoice func(id string) error
}

// Service manages orders. Create one with Start.
type Service struct {
	config   Config
	timeouts rocketmq.Producer
	payments rocketmq.TransactionProducer
	running  []client
}

// Place opens an order. The timeout is sent first, so that no order can stay open forever.
func (s *Service) Place(ctx context.Context, id string) error {
	if _, err := s.timeouts.SendSync(ctx, timeoutOf(id)); err != nil {
		return fmt.Errorf("schedule the timeout of order %s: %w", id, err)
	}
	_, err := s.config.Database.Update(id, Unknown, Placed)
	return err
}

func timeoutOf(id string) *primitive.Message {
	m := primitive.NewMessage(TimeoutTopic, []byte(id))
	m.WithProperty("TIMER_DELAY_MS", strconv.FormatInt(PaymentWindow.Milliseconds(), 10))
	m.WithProperty("WMQ_TIMER_KEY", id)
	return m
}

// Cancel cancels an open order and removes its timeout.
func (s *Service) Cancel(ctx context.Context, id string) error {
	changed, err := s.config.Database.Update(id, Placed, Canceled)
	if err != nil {
		return err
	}
	if !changed {
		return ErrNotOpen
	}
	m := primitive.NewMessage(TimeoutTopic, []byte(id))
	m.WithProperty("WMQ_TIMER_KEY", id)
	m.WithProperty("WMQ_TIMER_CANCEL", "true")
	if _, err := s.timeouts.SendSync(ctx, m); err != nil {
		return fmt.Errorf("remove the timeout of order %s: %w", id, err)
	}
	return nil
}

// Pay records a payment and publishes it in one transaction.
func (s *Service) Pay(ctx context.Context, id string) error {
	result, err := s.payments.SendMessageInTransaction(ctx, primitive.NewMessage(PaidTopic, []byte(id)))
	if err != nil {
		return fmt.Errorf("publish the payment of order %s: %w", id, err)
	}
	switch result.State {
	case primitive.CommitMessageState:
		return nil
	case primitive.RollbackMessageState:
		return ErrNotOpen
	default:
		return ErrUnconfirmed
	}
}

// closeIfUnpaid consumes TimeoutTopic.
func (s *Service) closeIfUnpaid(id string) error {
	_, err := s.config.Database.Update(id, Placed, Closed)
	return err
}

// bill consumes PaidTopic.
func (s *Service) bill(id string) error {
	if s.config.Database.Status(id) == Billed {
		return nil // a message may arrive twice
	}
	if err := s.config.SendInvoice(id); err != nil {
		return err
	}
	_, err := s.config.Database.Update(id, Paid, Billed)
	return err
}
