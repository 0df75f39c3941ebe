package orders

import (
	"errors"

	"github.com/apache/rocketmq-client-go/v2/primitive"
)

// ErrUnconfirmed means that the database did not confirm a payment. If it was recorded, the order is still billed.
var ErrUnconfirmed = errors.New("the payment is not confirmed")

// paymentListener ties the message of a payment to its database update.
type paymentListener struct{ db Database }

// ExecuteLocalTransaction runs once the broker has stored the half message.
func (l paymentListener) ExecuteLocalTransaction(m *primitive.Message) primitive.LocalTransactionState {
	switch changed, err := l.db.Update(string(m.Body), Placed, Paid); {
	case err != nil:
		return primitive.UnknowState
	case changed:
		return primitive.CommitMessageState
	default:
		return primitive.RollbackMessageState
	}
}

// CheckLocalTransaction runs when the broker asks about a transaction whose outcome it does not know.
func (l paymentListener) CheckLocalTransaction(m *primitive.MessageExt) primitive.LocalTransactionState {
	if l.db.Status(string(m.Body)) == Paid {
		return primitive.CommitMessageState
	}
	return primitive.RollbackMessageState
}
