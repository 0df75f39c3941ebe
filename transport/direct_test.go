package transport

import (
	"bytes"
	"io"
	"math/rand/v2"
	"net"
	"testing"

	"golang.org/x/net/nettest"

	"github.com/wheelmq/wheelmq/internal/require"
)

func directPair() (a, b net.Conn, stop func(), err error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, nil, nil, err
	}
	defer l.Close()
	if a, err = net.Dial("tcp", l.Addr().String()); err == nil {
		b, err = l.Accept()
	}
	return Direct(a), Direct(b), func() { a.Close(); b.Close() }, err
}

func TestDirect_IsANetConn(t *testing.T) { nettest.TestConn(t, directPair) }

func TestDirect_ReadsOfAnySizeKeepTheOrder(t *testing.T) {
	a, b, stop, err := directPair()
	require.NoError(t, err)
	defer stop()
	source := rand.NewChaCha8([32]byte{})
	sent := make([]byte, 1<<20)
	_, _ = source.Read(sent)
	go func() {
		defer a.Close()
		_, _ = a.Write(sent) // a failure shows as missing bytes
	}()
	var got bytes.Buffer
	for rng := rand.New(source); got.Len() < len(sent)/2; {
		for _, size := range []int64{1 << rng.IntN(16), 9} {
			_, err := io.CopyN(&got, b, size)
			require.NoError(t, err)
		}
	}
	if _, err := io.Copy(&got, b); err != nil || !bytes.Equal(got.Bytes(), sent) {
		t.Fatalf("got %d of %d bytes, or other ones; error %v", got.Len(), len(sent), err)
	}
}
