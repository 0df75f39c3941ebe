package users

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"sync"
	"time"

	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/signature"
)

// A proxy without credentials gets the users of an open broker without their passwords. It has that broker verify its
// clients' signatures instead.
const (
	verifyTimeout = 3 * time.Second
	// verifiedMs is how long a verdict lasts, and so how soon a new password counts.
	verifiedMs  = 2000
	maxVerified = 1024 // of one user
	maxText     = 256  // bytes; clients sign a date
)

// signed is the body of VERIFY_SIGNATURE.
type signed struct {
	Username string `json:"username"`
	Text     string `json:"text"`
	Sum      string `json:"sum"` // hexadecimal
}

func (c *call) verifySignature() error {
	var s signed
	if err := c.decode(&s); err != nil {
		return err
	}
	sum, err := hex.DecodeString(s.Sum)
	if u, ok := c.directory.Get(s.Username); err != nil || !ok || !signature.NewKey(u.Password).VerifyText(s.Text, sum) {
		return remoting.Errorf(remoting.NoPermission, "check signature failed.")
	}
	return nil
}

// A verifier has a broker verify the signatures of one user.
type verifier struct {
	replica *Replica
	name    string

	mu       sync.Mutex
	verified map[signed]int64 // until when
}

func (v *verifier) verify(text string, sum []byte) bool {
	if len(text) > maxText || len(sum) > maxText {
		return false
	}
	s, now := signed{v.name, text, hex.EncodeToString(sum)}, v.replica.WireClock.NowMillis()
	v.mu.Lock()
	until := v.verified[s]
	v.mu.Unlock()
	if now < until {
		return true
	}
	ctx, cancel := context.WithTimeout(context.Background(), verifyTimeout)
	defer cancel()
	body, err := json.Marshal(s)
	if err != nil || v.replica.Ask(ctx, remoting.VerifySignature, body) != nil {
		return false
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.verified == nil || len(v.verified) >= maxVerified {
		v.verified = make(map[signed]int64)
	}
	v.verified[s] = now + verifiedMs
	return true
}
