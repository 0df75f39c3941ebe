package client

import (
	"context"

	"github.com/wheelmq/wheelmq/remoting"
)

// represented is the client for which a proxy holds a connection.
type represented struct {
	language remoting.Language
	handle   func(*remoting.Command)
}

// Represent makes the connection that of a client in the given language. The server's requests go to
// handle, which may keep them and must not block.
func (c *Conn) Represent(language remoting.Language, handle func(*remoting.Command)) {
	c.represented.Store(&represented{language, handle})
}

// Respond sends the response to a request of the server.
func (c *Conn) Respond(ctx context.Context, request, response *remoting.Command) error {
	response.Opaque = request.Opaque
	response.Flag = remoting.FlagResponse
	response.Version = remoting.Version
	return c.send(ctx, remoting.AppendCommand(nil, response))
}

func (c *Conn) language() remoting.Language {
	if r := c.represented.Load(); r != nil {
		return r.language
	}
	return remoting.LanguageJava
}
