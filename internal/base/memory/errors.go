package memory

import "errors"

// ErrNoRoom is wrapped by the error of a read that the budget has ended.
var ErrNoRoom = errors.New("has no room for it now")
