package lifecycle

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/await"
)

// process is one instance of an application. Its arguments are produce or consume, the server and the client's name.
//
// A producer reads lines of "MODE TOPIC BODY KEY" and sends them concurrently. A consumer runs each consumerKind. Both
// shut down cleanly at the end of their input. They report in lines of "@ WHAT UNIX_MICROSECONDS BODY [ERROR]", where
// WHAT is ready, sent, failed or consumed.
type process struct {
	cmd          *exec.Cmd
	input        io.WriteCloser
	ready, ended chan struct{}
	err          error // valid once ended is closed
}

// report is a line of a process. It carries its own time, because pipes are read in no particular order.
type report struct {
	what, body, detail string
	at                 time.Time
}

// startProcess runs a command in home, which also gets its output and logs, and waits until it is ready.
func startProcess(ctx context.Context, home string, command []string, handle func(report)) (*process, error) {
	p := &process{cmd: exec.CommandContext(ctx, command[0], command[1:]...), ready: make(chan struct{}), ended: make(chan struct{})}
	log, err := os.Create(filepath.Join(home, "output"))
	if err != nil {
		return nil, err
	}
	p.cmd.Dir, p.cmd.Stderr = home, log
	p.cmd.Env = append(os.Environ(), "HOME="+home, "user.home="+home)
	output, err := p.start()
	if err != nil {
		return nil, errors.Join(err, log.Close())
	}
	go func() {
		defer close(p.ended)
		p.err = errors.Join(p.read(io.TeeReader(output, log), handle), p.cmd.Wait(), log.Close())
	}()
	select {
	case <-p.ready:
		return p, nil
	case <-p.ended:
	case <-time.After(await.Patience):
		p.kill()
	}
	return nil, fmt.Errorf("%s did not start: %v", home, p.err)
}

func (p *process) start() (output io.Reader, err error) {
	if p.input, err = p.cmd.StdinPipe(); err != nil {
		return nil, err
	}
	if output, err = p.cmd.StdoutPipe(); err != nil {
		return nil, err
	}
	return output, p.cmd.Start()
}

func (p *process) read(output io.Reader, handle func(report)) error {
	lines := bufio.NewScanner(output)
	for lines.Scan() {
		words := strings.Fields(lines.Text())
		if len(words) < 4 || words[0] != "@" {
			continue // the client's own log
		}
		micros, err := strconv.ParseInt(words[2], 10, 64)
		switch {
		case err != nil:
			return err
		case words[1] == "ready":
			close(p.ready)
		default:
			handle(report{what: words[1], at: time.UnixMicro(micros), body: words[3], detail: strings.Join(words[4:], " ")})
		}
	}
	return lines.Err()
}

// checkRunning returns an error if the process has exited.
func (p *process) checkRunning() error {
	select {
	case <-p.ended:
		return fmt.Errorf("%s exited unexpectedly: %v", p.cmd.Dir, p.err)
	default:
		return nil
	}
}

// stop asks the process to shut down, and kills it after a grace period, as an orchestrator does.
func (p *process) stop() error {
	const gracePeriod = time.Minute
	if err := errors.Join(p.checkRunning(), p.input.Close()); err != nil {
		return err
	}
	select {
	case <-p.ended:
	case <-time.After(gracePeriod):
		p.kill()
	}
	return nil
}

func (p *process) kill() {
	_ = p.cmd.Process.Kill() // it may have exited
	<-p.ended
}
