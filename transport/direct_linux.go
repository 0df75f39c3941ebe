//go:build !race

package transport

import (
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"unsafe"
)

// maxTransfer bounds one system call, which the scheduler cannot interrupt.
const maxTransfer = 256 << 10

// DirectReadsAhead reports whether a reader of a Direct connection can do without a buffer of its own.
const DirectReadsAhead = true

// A read of less than smallRead bytes fills a buffer that the connection holds only until it is empty.
const smallRead = 2 << 10

type readBuffer [32 << 10]byte

var readBuffers = sync.Pool{New: func() any { return new(readBuffer) }}

// directConn reads and writes a non-blocking socket without announcing the system calls to the Go scheduler. An
// announced call wakes the runtime's monitor thread, which then polls every 20 µs. That is a seventh of the CPU
// time of a server that is idle between small requests.
type directConn struct {
	*net.TCPConn
	in, out transfer

	// in.mu guards the bytes that were read ahead.
	borrowed *readBuffer
	ahead    []byte
}

// Direct returns a cheaper equivalent of c if there is one.
func Direct(c net.Conn) net.Conn {
	tcp, ok := c.(*net.TCPConn)
	if !ok {
		return c
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return c // its first read reports the error
	}
	d := &directConn{
		TCPConn: tcp,
		in:      transfer{op: "read", trap: syscall.SYS_READ, poll: raw.Read},
		out:     transfer{op: "write", trap: syscall.SYS_WRITE, poll: raw.Write},
	}
	d.in.attempt, d.out.attempt = d.read, d.out.call
	return d
}

func (c *directConn) Read(b []byte) (int, error) {
	c.in.mu.Lock()
	defer c.in.mu.Unlock()
	if len(b) == 0 {
		return 0, nil
	}
	if c.borrowed == nil {
		n, err := c.in.run(c, b)
		if n == 0 && err == nil {
			err = io.EOF
		}
		if c.borrowed == nil {
			return n, err
		}
	}
	n := copy(b, c.ahead)
	c.ahead = c.ahead[n:]
	if len(c.ahead) == 0 {
		readBuffers.Put(c.borrowed)
		c.borrowed, c.ahead = nil, nil
	}
	return n, nil
}

// read is the attempt of Read. It borrows a buffer for the system call, not for the wait.
func (c *directConn) read(fd uintptr) bool {
	t, wanted := &c.in, c.in.buf
	if len(wanted) >= smallRead {
		return t.call(fd)
	}
	buffer := readBuffers.Get().(*readBuffer)
	t.buf = buffer[:]
	ready := t.call(fd)
	t.buf = wanted
	if t.errno == 0 && t.n > 0 {
		c.borrowed, c.ahead = buffer, buffer[:t.n]
	} else {
		readBuffers.Put(buffer)
	}
	return ready
}

// WriteTo hides that of the socket, which would skip the bytes that were read ahead.
func (c *directConn) WriteTo(w io.Writer) (int64, error) { return io.Copy(w, struct{ io.Reader }{c}) }

func (c *directConn) Write(b []byte) (written int, err error) {
	c.out.mu.Lock()
	defer c.out.mu.Unlock()
	for written < len(b) && err == nil {
		var n int
		n, err = c.out.run(c, b[written:])
		written += n
	}
	return written, err
}

// transfer is one direction of a directConn. It holds a call's arguments, which a closure would allocate.
type transfer struct {
	op      string
	trap    uintptr
	poll    func(attempt func(fd uintptr) bool) error
	attempt func(fd uintptr) bool

	mu    sync.Mutex // guards what follows
	buf   []byte
	n     uintptr
	errno syscall.Errno
}

func (t *transfer) run(c net.Conn, b []byte) (int, error) {
	t.buf = b[:min(len(b), maxTransfer)]
	err := t.poll(t.attempt)
	t.buf = nil
	if err == nil && t.errno != 0 {
		err = &net.OpError{Op: t.op, Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: os.NewSyscallError(t.op, t.errno)}
	}
	if err != nil {
		return 0, err
	}
	return int(t.n), nil
}

// call reports false if the socket is not ready.
func (t *transfer) call(fd uintptr) bool {
	for {
		t.n, _, t.errno = syscall.RawSyscall(t.trap, fd, uintptr(unsafe.Pointer(&t.buf[0])), uintptr(len(t.buf)))
		if t.errno != syscall.EINTR {
			return t.errno != syscall.EAGAIN
		}
	}
}
