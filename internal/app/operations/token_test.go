package operations

import (
	"errors"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/remoting"
)

func TestCheckToken_AcceptsOnlyWhatWasSigned(t *testing.T) {
	server := &Server{token: "secret"}
	for name, c := range map[string]struct {
		code                    int32
		operation, input, token string
		accepted                bool
	}{
		"the same request":  {1, "purge", `"T"`, "secret", true},
		"another code":      {2, "purge", `"T"`, "secret", false},
		"another operation": {1, "list", `"T"`, "secret", false},
		"another input":     {1, "purge", `"U"`, "secret", false},
		"another token":     {1, "purge", `"T"`, "other", false},
		"no token":          {1, "purge", `"T"`, "", false},
	} {
		signed := request{Operation: c.operation, Input: []byte(c.input)}
		sent := request{Operation: "purge", Input: []byte(`"T"`), Signature: signed.sign(c.code, c.token)}
		err := server.checkToken(1, &sent)
		var refusal *remoting.Error
		if (err == nil) != c.accepted || (err != nil && (!errors.As(err, &refusal) || refusal.Code != remoting.NoPermission)) {
			t.Errorf("a signature with %s: %v", name, err)
		}
		assert.NoError(t, new(Server).checkToken(1, &sent), "a server without a token refuses a signature with %s", name)
	}
}
