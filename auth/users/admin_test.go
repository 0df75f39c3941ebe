package users

import (
	"context"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/auth"
	"github.com/wheelmq/wheelmq/internal/model/bounded"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/remoting"
)

// The sender is no super user.
func TestAdmin_ARefusedRequestChangesNothing(t *testing.T) {
	r := rig.New(t)
	d := open(t, r.Store.FS())
	before := []User{{Name: "ann", Password: "p"}, {Name: "root", Password: "p", Super: true}}
	rig.Made(d.AddMissing(before))
	r.Disk.Full.Store(true)
	admin := Admin{Directory: func() *Directory { return d }, Identify: func(*remoting.Exchange) auth.Caller { return auth.Caller{} }, Log: r.Log}
	acl := func(old, replacement string) string {
		return strings.Replace(`{"policies":[{"entries":[{"resource":"*","actions":["Pub"],"sourceIps":["::1"],"decision":"Deny"}]}]}`, old, replacement, 1)
	}
	longest := strings.Repeat("n", int(bounded.Name))
	for _, c := range []struct {
		serve            func(*call) error
		user, body, want string
	}{
		{(*call).createUser, longest, `{"password":"p"}`, "disk is full"},
		{(*call).createUser, longest + "n", `{"password":"p"}`, "limit is 4096"},
		{(*call).createUser, " ", `{"password":"p"}`, "is blank"},
		{(*call).createUser, "bob", `{"password":" "}`, "not be blank"},
		{(*call).createUser, "ann", `{"password":"q"}`, "is existed"},
		{(*call).updateUser, "ann", `{"password":"n` + longest + `"}`, "limit is 4096"},
		{(*call).updateUser, "ann", `{"userType":"super"}`, "by super user"},
		{(*call).updateUser, "ann", `{"userStatus":"off"}`, "neither"},
		{(*call).updateUser, "ann", `{`, "expected JSON"},
		{(*call).updateUser, "bob", `{}`, "not exist"},
		{(*call).updateUser, "root", `{"password":"q"}`, "by super user"},
		{(*call).deleteUser, "root", "", "by super user"},
		{(*call).getUser, "root", "", `\{"userStatus`}, // without the password
		{(*call).listUsers, "", "", `\{"userStatus`},
		{(*call).putACL, "ann", acl("", ""), "disk is full"},
		{(*call).putACL, "bob", acl("", ""), "not exist"},
		{(*call).putACL, "ann", acl("*", "T"), "resource is null"},
		{(*call).putACL, "ann", acl("Pub", "Any"), "not be Any"},
		{(*call).putACL, "ann", acl("Pub", `Pub","Read`), "is unknown"},
		{(*call).putACL, "ann", acl("::1", "here"), "ip is invalid"},
		{(*call).putACL, "ann", acl("Deny", ""), "decision"},
		{(*call).deleteACL, "ann", "", "acl is not exist"},
		{(*call).deleteACL, "ann", `["T"]`, "resource is null"},
		{(*call).verifySignature, "", `{"username":"ann","text":"t","sum":"00"}`, "signature failed"},
	} {
		asked := remoting.Command{Body: []byte(c.body)}
		asked.Ext.Set("username", c.user)
		asked.Ext.Set("subject", "User:"+c.user)
		r.Says(r.Ask(admin.route(0, remoting.Reads, c.serve).Handler, asked), c.want)
	}
	r.Says(d.Import("ann", []byte("{")), "malformed")
	r.Says(d.Import("ann", []byte(`{"users":{"ann":"{"}}`)), "malformed")
	r.Says(d.Replace([]byte("{"), nil, true), "malformed")
	r.Must(d.Replace([]byte("[]"), nil, true))
	r.Is(d.List(), before)
	for entry, want := range map[string]string{`6},"actions":[3]`: "unknown resource", `5},"actions":[10]`: "unknown action"} {
		r.Says(rig.Err(loadPolicies(`{"policies":[{"entries":[{"resource":{"resourcePattern":1,"resourceType":`+entry+`}]}]}`)), want)
	}
}

func TestVerifier_RemembersOnlyAnAcceptedSignatureAndBriefly(t *testing.T) {
	r := rig.New(t)
	var verdict error
	v := verifier{replica: &Replica{WireClock: r.Clock, Ask: func(context.Context, int32, []byte) error { return verdict }}}
	r.Is(v.verify(strings.Repeat("t", maxText+1), nil), false)
	r.Is(v.verify("date", []byte{1}), true)
	verdict = rig.ErrFailed
	r.Is(v.verify("date", []byte{1}), true)
	r.Is(v.verify("date", []byte{2}), false)
	r.Advance(verifiedMs)
	r.Is(v.verify("date", []byte{1}), false)
}
