package remoting

import "fmt"

// Refuse returns a route that answers a known request code with REQUEST_CODE_NOT_SUPPORTED and a reason.
func Refuse(code int32, name, reason string) Route {
	refused := &Error{Code: RequestCodeNotSupported, Remark: fmt.Sprintf("request type %d %s is refused: %s", code, name, reason)}
	return Route{
		Code: code, Name: name, Does: Reads, Class: Inline, Status: Refused, Note: reason,
		Handler: func(*Exchange) error { return refused },
	}
}
