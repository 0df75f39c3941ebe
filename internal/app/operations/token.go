package operations

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"

	"github.com/wheelmq/wheelmq/remoting"
)

// sign returns the proof that the sender of a request knows a token. The token itself does not travel, because without
// users anybody can register a broker and so receive requests.
func (r *request) sign(code int32, token string) []byte {
	if token == "" {
		return nil
	}
	mac := hmac.New(sha256.New, []byte(token))
	_, _ = fmt.Fprintf(mac, "%d %q %s", code, r.Operation, r.Input) // a hash never fails
	return mac.Sum(nil)
}

// checkToken refuses to start a task for a sender that does not know this server's token.
func (s *Server) checkToken(code int32, r *request) error {
	if s.token == "" || hmac.Equal(r.Signature, r.sign(code, s.token)) {
		return nil
	}
	return remoting.Errorf(remoting.NoPermission,
		"the admin token is missing or wrong: give commands --token, and all servers the same --admin-token")
}
