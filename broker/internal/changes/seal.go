package changes

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/pbkdf2"
	"crypto/sha256"
	"errors"
	"fmt"
	"sync"
)

// keyRounds makes each guess at the secret cost some tens of milliseconds.
const keyRounds = 200_000

// A Seal encrypts the rows that hold passwords, because more people can read a log than a directory of users.
type Seal struct{ cipher func() (cipher.AEAD, error) }

// NewSeal returns the seal of a group of brokers that share a secret. It derives its key at the first use.
func NewSeal(group, secret string) Seal {
	return Seal{sync.OnceValues(func() (cipher.AEAD, error) {
		key, err := pbkdf2.Key(sha256.New, secret, []byte("wheelmq changes "+group), keyRounds, 32)
		if err != nil {
			return nil, fmt.Errorf("changes: %w", err)
		}
		block, err := aes.NewCipher(key)
		if err != nil {
			return nil, fmt.Errorf("changes: %w", err)
		}
		return cipher.NewGCMWithRandomNonce(block)
	})}
}

// Close encrypts the row of a name.
func (s Seal) Close(name string, row []byte) ([]byte, error) {
	c, err := s.cipher()
	if err != nil {
		return nil, err
	}
	return c.Seal(nil, nil, row, []byte(name)), nil
}

// Open decrypts a result of Close.
func (s Seal) Open(name string, sealed []byte) ([]byte, error) {
	c, err := s.cipher()
	if err != nil {
		return nil, err
	}
	row, err := c.Open(nil, nil, sealed, []byte(name))
	if err != nil {
		return nil, errors.New("changes: the master has other innerClientAuthenticationCredentials; its users are copied a second later")
	}
	return row, nil
}
