package processor

import (
	"errors"

	"github.com/wheelmq/wheelmq/remoting"
)

// withOutcome makes an error of the disk tell the client how far its request got. It keeps nil and errors with a code.
func withOutcome(err error, outcome string) error {
	if coded := (*remoting.Error)(nil); err == nil || errors.As(err, &coded) {
		return err
	}
	return &remoting.Error{Code: remoting.SystemError, Remark: outcome + ": " + err.Error(), Cause: err}
}
