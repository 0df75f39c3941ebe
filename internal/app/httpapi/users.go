package httpapi

import (
	"errors"
	"fmt"
	"net/http"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/auth/httpauth"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/remoting"
)

// userRoutes are served only below OperationsPrefix, and need a cluster.
func (a *API) userRoutes() []route {
	const (
		all  = Prefix + "users"
		one  = all + "/{user}"
		shop = all + "/shop"
	)
	return covering(allGroups, []route{
		{method: http.MethodGet, path: all, about: "the users with their permissions", serve: withUsers(listUsers)},
		{
			method: http.MethodPost, path: all, about: "create a user; without a password, one is generated and returned once",
			body: `{"name":"shop","producer":["orders"]}`, status: http.StatusCreated, serve: withUsers(createUser),
		},
		{method: http.MethodGet, path: one, about: "one user", example: shop, serve: withUsers(showUser)},
		{
			method: http.MethodPost, path: one, about: "disable or enable a user, or limit its sends a second",
			example: shop, body: `{"maxSendTps":500}`, serve: withUsers(changeUser),
		},
		{method: http.MethodDelete, path: one, about: "delete a user", example: shop, serve: withUsers(deleteUser)},
		{
			method: http.MethodPost, path: one + "/password", about: "set a password, or generate one",
			example: shop + "/password", body: `{"generate":true}`, serve: withUsers(setPassword),
		},
		{
			method: http.MethodPost, path: one + "/grant", about: "add permissions",
			example: shop + "/grant", body: `{"consumer":["orders"],"groups":["billing"]}`, serve: withUsers(grant),
		},
		{
			method: http.MethodPost, path: one + "/revoke", about: "take permissions",
			example: shop + "/revoke", body: `{"actions":["Pub"],"resources":["Topic:orders"]}`, serve: withUsers(revoke),
		},
		{method: http.MethodDelete, path: one + "/acl", about: "take all permissions", example: shop + "/acl", serve: withUsers(deleteACL)},
		{
			method: http.MethodGet, path: one + "/check", about: "whether a user has a permission, and which rule decides",
			example: shop + "/check?action=Pub&resource=Topic:orders", params: []string{"action", "resource", "from"},
			serve: withUsers(checkUser),
		},
	})
}

// A userRequest is a request with the users of the groups that it covers.
type userRequest struct {
	*request
	users *admin.Users
	name  string
}

var errNotSuper = &problem{http.StatusForbidden, "forbidden", "changing users and permissions needs the name and password of a super user"}

// withUsers lets only a super user change users: anybody else could raise its own permissions.
func withUsers(serve func(userRequest) (any, error)) func(*request) (any, error) {
	return func(r *request) (any, error) {
		users, err := r.view.Users(r.Context())
		if err != nil {
			return nil, asRefusal(err)
		}
		if r.Method != http.MethodGet && r.Method != http.MethodHead {
			if !httpauth.Super(r.Request) {
				return nil, errNotSuper
			}
			users.ChangeAs(httpauth.Credentials(r.Request))
		}
		got, err := serve(userRequest{r, users, r.PathValue("user")})
		if errors.Is(err, control.ErrNotFound) {
			err = r.view.Doubt(err)
		}
		return got, asRefusal(err)
	}
}

// asRefusal keeps a broker's refusal from counting as a fault of this server.
func asRefusal(err error) error {
	if _, refused := errors.AsType[*remoting.Error](err); refused {
		return fmt.Errorf("%w: %w", control.ErrRefused, err)
	}
	return err
}

type userList struct {
	Users    []admin.User `json:"users"`
	Password string       `json:"password,omitempty"` // only a generated one
}

func listUsers(r userRequest) (any, error) { return userList{Users: r.users.List()}, nil }

func showUser(r userRequest) (any, error) { return r.after(nil, "") }

// after returns the user as a change has left it.
func (r userRequest) after(change error, generated string) (any, error) {
	if change != nil {
		return nil, change
	}
	forms, err := r.users.Get(r.name)
	return result(userList{forms, generated}, err)
}

// orGenerated returns the given password, or else a new one twice.
func orGenerated(given *string) (password, generated string) {
	if given != nil {
		return *given, ""
	}
	generated = admin.NewPassword()
	return generated, generated
}

func createUser(r userRequest) (any, error) {
	var body struct {
		Name     string  `json:"name"`
		Password *string `json:"password"`
		Super    bool    `json:"super"`
		admin.Grant
	}
	if err := r.decode(&body); err != nil {
		return nil, err
	}
	r.name = body.Name
	password, generated := orGenerated(body.Password)
	return r.after(r.users.Create(r.Context(), r.name, password, body.Super, body.Grant), generated)
}

func changeUser(r userRequest) (any, error) {
	var body struct {
		Disabled   *bool  `json:"disabled"`
		MaxSendTPS *int64 `json:"maxSendTps"`
	}
	switch err := r.decode(&body); {
	case err != nil:
		return nil, err
	case (body.Disabled == nil) == (body.MaxSendTPS == nil):
		return nil, invalid("want either the member disabled or the member maxSendTps")
	case body.Disabled != nil:
		return r.after(r.users.SetDisabled(r.Context(), r.name, *body.Disabled), "")
	}
	return r.after(r.users.SetLimit(r.Context(), r.name, *body.MaxSendTPS), "")
}

func setPassword(r userRequest) (any, error) {
	var body struct {
		Password *string `json:"password"`
		Generate bool    `json:"generate"`
	}
	if err := r.decode(&body); err != nil {
		return nil, err
	}
	if body.Generate == (body.Password != nil) {
		return nil, invalid(`want either the member password or "generate":true`)
	}
	password, generated := orGenerated(body.Password)
	return r.after(r.users.SetPassword(r.Context(), r.name, password), generated)
}

func deleteUser(r userRequest) (any, error) {
	if err := r.users.Delete(r.Context(), r.name); err != nil {
		return nil, err
	}
	left, _ := r.users.Get(r.name) // not finding it is the aim
	return userList{Users: nonNil(left)}, nil
}

func grant(r userRequest) (any, error) {
	var g admin.Grant
	if err := r.decode(&g); err != nil {
		return nil, err
	}
	return r.after(r.users.Grant(r.Context(), r.name, g), "")
}

func revoke(r userRequest) (any, error) {
	var g admin.Grant
	if err := r.decode(&g); err != nil {
		return nil, err
	}
	return r.after(r.users.Revoke(r.Context(), r.name, g), "")
}

func deleteACL(r userRequest) (any, error) {
	return r.after(r.users.DeleteACL(r.Context(), r.name), "")
}

func checkUser(r userRequest) (any, error) {
	verdicts, err := r.users.Check(r.name, r.query.Get("action"), r.query.Get("resource"), r.query.Get("from"))
	return result(map[string]any{"verdicts": verdicts}, err)
}
