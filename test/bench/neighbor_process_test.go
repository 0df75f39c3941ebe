package bench

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

const (
	// neighborEnv makes TestNeighbors act as a neighbor's client. Its value is a neighborOrder.
	neighborEnv = "WHEELMQ_BENCH_NEIGHBOR"
	// reportPrefix marks the lines that the client writes for its parent.
	reportPrefix = "neighbor: "
)

// A neighborOrder tells a client process what to do.
type neighborOrder struct {
	Name               string // of the neighbor; empty for the hog
	Window             time.Duration
	Kind, Broker, HTTP string          // of the server
	CPU                []time.Duration // what the hog uses in each cpuSlice
}

func (o neighborOrder) subject() subject {
	return subject{kind: o.Kind, broker: o.Broker, topics: map[string]bool{}}
}

// newTopic creates a topic that no earlier run has used.
func (o neighborOrder) newTopic(t *testing.T, queues int) string {
	topic := fmt.Sprint("Neighbor", time.Now().UnixNano())
	o.subject().createTopic(t, topic, queues)
	return topic
}

// A neighborClient prepares itself and calls begin, which returns when the measured window starts. It works until that context
// ends, and describes what it has done.
type neighborClient func(t *testing.T, o neighborOrder, begin func() context.Context) (work string)

// runNeighborClient is the main function of the client process.
func runNeighborClient(t *testing.T, order string) {
	var o neighborOrder
	require.NoError(t, json.Unmarshal([]byte(order), &o))
	client := hog
	if i := slices.IndexFunc(neighbors, func(n neighbor) bool { return n.name == o.Name }); i >= 0 {
		client = neighbors[i].client
	}
	work := client(t, o, func() context.Context {
		fmt.Println(reportPrefix + "ready")
		require.Value(os.Stdin.Read(make([]byte, 1)))(t)
		window, cancel := context.WithTimeout(t.Context(), o.Window)
		t.Cleanup(cancel)
		return window
	})
	fmt.Println(reportPrefix + work)
	require.Value(io.Copy(io.Discard, os.Stdin))(t) // the connections stay open until the victim has finished
}

// A neighborProcess is the parent's side of a client process.
type neighborProcess struct {
	cmd    *exec.Cmd
	input  io.WriteCloser
	output *bufio.Scanner
	log    []string
}

// startNeighborClient returns when the client is ready.
func startNeighborClient(t *testing.T, order neighborOrder) *neighborProcess {
	cmd := exec.CommandContext(t.Context(), require.Value(os.Executable())(t), "-test.run=^TestNeighbors$", "-test.timeout=2m")
	cmd.Env = append(os.Environ(), neighborEnv+"="+string(require.Value(json.Marshal(order))(t)))
	p := &neighborProcess{cmd: cmd, input: require.Value(cmd.StdinPipe())(t), output: bufio.NewScanner(require.Value(cmd.StdoutPipe())(t))}
	cmd.Stderr = cmd.Stdout
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // for a test that fails before finish
	require.Equal(t, p.nextReport(), "ready", "the neighbor has failed:\n%v", p)
	return p
}

// String returns the beginning of the client's other output.
func (p *neighborProcess) String() string { return strings.Join(p.log[:min(len(p.log), 10)], "\n") }

// nextReport returns "" if the client has ended.
func (p *neighborProcess) nextReport() string {
	for p.output.Scan() {
		if report, ok := strings.CutPrefix(p.output.Text(), reportPrefix); ok {
			return report
		}
		p.log = append(p.log, p.output.Text())
	}
	return ""
}

func (p *neighborProcess) begin(t *testing.T) {
	_, err := fmt.Fprintln(p.input)
	assert.NoError(t, err)
}

func (p *neighborProcess) finish(t *testing.T) (work string) {
	require.NoError(t, p.input.Close())
	work = p.nextReport()
	p.nextReport()
	require.NoError(t, p.cmd.Wait(), "the neighbor has failed:\n%v", p)
	return work
}

// hog spins on as few threads as each slice needs. It makes up for CPU time that it did not get.
func hog(t *testing.T, o neighborOrder, begin func() context.Context) string {
	window, self := begin(), []int{os.Getpid()}
	end, first := time.Now(), cpuTime(t, self)
	goal := first
	for _, share := range o.CPU {
		end, goal = end.Add(cpuSlice), goal+share
		var spinning sync.WaitGroup
		for range min(1+int((goal-cpuTime(t, self))/cpuSlice), runtime.NumCPU()) {
			spinning.Go(func() {
				for window.Err() == nil && time.Now().Before(end) && cpuTime(t, self) < goal {
					spin(time.Millisecond)
				}
			})
		}
		spinning.Wait()
		time.Sleep(time.Until(end))
	}
	return fmt.Sprintf("spun for %.2f of %.2f s", (cpuTime(t, self) - first).Seconds(), (goal - first).Seconds())
}

func spin(d time.Duration) {
	for began := time.Now(); time.Since(began) < d; {
		continue
	}
}
