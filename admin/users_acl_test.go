package admin

import (
	"net/netip"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/wheelmq/wheelmq/auth"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

// A grant or a revocation changes the decision of its own actions on its own resource, and no other.
func TestRules_ChangeOnlyWhatIsNamed(t *testing.T) {
	actions, resources := []string{"Pub", "Sub", "Get"}, []string{"Topic:a", "Topic:b"}
	inside := netip.MustParseAddr("10.0.0.1")
	rapid.Check(t, func(t *rapid.T) {
		var rules []Rule
		decide := func(action, resource string) auth.Verdict {
			permissions := require.Value(compileRules(rules))(t)
			set, _ := auth.ParseAction(action)
			return permissions.Decide(auth.OnTopic([]byte(resource[len("Topic:"):]), set), inside)
		}
		for range rapid.IntRange(1, 12).Draw(t, "steps") {
			g := Grant{
				Actions:   rapid.SliceOfN(rapid.SampledFrom(append(actions, "All")), 1, 2).Draw(t, "actions"),
				Resources: []string{rapid.SampledFrom(resources).Draw(t, "resource")}, Deny: rapid.Bool().Draw(t, "deny"),
			}
			named := require.Value(g.rules(false))(t)
			verdict := map[bool]auth.Verdict{true: auth.Denied, false: auth.Allowed}[g.Deny]
			revokes := rapid.Bool().Draw(t, "revokes")
			want := make(map[[2]string]auth.Verdict)
			for _, action := range actions {
				for _, resource := range resources {
					v := decide(action, resource)
					isNamed := resource == g.Resources[0] && (slices.Contains(g.Actions, action) || slices.Contains(g.Actions, "All"))
					if isNamed && !revokes {
						v = verdict
					} else if isNamed && v == verdict {
						v = auth.NoMatch
					}
					want[[2]string{action, resource}] = v
				}
			}
			if revokes {
				rules = revoked(rules, named)
			} else {
				rules = with(rules, named[0])
			}
			for request, v := range want {
				require.Equal(t, decide(request[0], request[1]), v, "%v, %v", request, rules)
			}
		}
	})
}
