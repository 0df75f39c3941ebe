package remoting

// UserRequest is the header of AUTH_CREATE_USER (3001).
type UserRequest struct{ Username string }

func (h *UserRequest) fields(f *headerFields) { f.optText("username", &h.Username) }

// ACLRequest is the header of AUTH_CREATE_ACL (3006).
type ACLRequest struct{ Subject string }

func (h *ACLRequest) fields(f *headerFields) { f.optText("subject", &h.Subject) }
