// Command golang is an application on either official Go client. Its first argument is remoting or grpc;
// process_test.go describes the others and the protocol. It is a module of its own because the other suites use an
// unreleased version of the remoting client.
package main

import (
	"bufio"
	"fmt"
	"io"
	"log"
	"os"
	"strings"
	"sync/atomic"
	"time"
)

var roles = map[string]func(server, name string) error{
	"remoting produce": produceRemoting,
	"remoting consume": consumeRemoting,
	"grpc produce":     produceGRPC,
	"grpc consume":     consumeGRPC,
}

func main() {
	if err := roles[os.Args[1]+" "+os.Args[2]](os.Args[3], os.Args[4]); err != nil {
		log.Fatal(err)
	}
}

func report(what, text string) { fmt.Println("@", what, time.Now().UnixMicro(), text) }

// serveSends sends what the suite asks for until the input ends.
func serveSends(send func(mode, topic, body, key string) error) error {
	report("ready", "-")
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		words := strings.Fields(lines.Text())
		go func() {
			if err := send(words[0], words[1], words[2], words[3]); err != nil {
				report("failed", fmt.Sprintf("%s %q", words[2], err))
				return
			}
			report("sent", words[2])
		}()
	}
	return lines.Err()
}

// pollUntilStopped polls until the input ends, and finishes the last poll.
func pollUntilStopped(poll func() error) {
	var stopping atomic.Bool
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin) // an error ends the input too
		stopping.Store(true)
	}()
	report("ready", "-")
	for !stopping.Load() {
		if err := poll(); err != nil {
			log.Print("poll: ", err)
			time.Sleep(100 * time.Millisecond)
		}
	}
}

// process processes a message and reports whether that succeeded.
func process(body []byte, retries int32) bool {
	if retries == 0 && strings.HasPrefix(string(body), "retried") {
		return false
	}
	report("consumed", string(body))
	return true
}
