// The client of bench/size. It reads one step a line, as JSON, and answers each with a line of JSON.
// A step checks what the server has answered, and ends the program if that is wrong.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const patience = 10 * time.Minute

// step has the arguments of all steps.
type step struct {
	Do       string
	URLs     []string
	Users    []string
	Stream   jetstream.StreamConfig
	Consumer jetstream.ConsumerConfig
	Name     string // of a stream or a bucket
	Subject  string // each # stands for a number
	Subjects int    // that number is below this
	Count    int
	Bytes    int
	InFlight int
	Rate     float64
	Sequence uint64
	IDs      bool // each message has a Nats-Msg-Id
}

var (
	steps = map[string]func(step) any{
		"connect": connect, "close": closeAll, "log-in": logIn, "subscribe": subscribe, "resubscribe": resubscribe,
		"touch": touch, "streams": createStreams, "await": awaitMessages, "fill": fill, "publish": publish, "pace": pace,
		"get": get, "consumer": createConsumer, "visit": visit, "fetch": fetch, "work": work, "drain": drain,
		"bucket": createBucket, "watch": watch, "put": put, "keys": keys, "ordered": ordered,
		"put-objects": putObjects, "get-objects": getObjects, "repeats": repeats, "drained": countDrained,
		"step-down": stepDown, "keep-publishing": keepPublishing, "stop-publishing": stopPublishing, "randomize": randomize,
	}
	conns []*nats.Conn
	js    jetstream.JetStream // of the first connection
	ctx   context.Context     // of the present step
)

func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "size:", err)
		os.Exit(1)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func expect[T comparable](what string, got, want T) {
	if got != want {
		check(fmt.Errorf("%s: %v instead of %v", what, got, want))
	}
}

// patiently repeats a call that may meet a cluster without a leader.
func patiently[T any](call func(context.Context) (T, error)) T {
	for {
		try, cancel := context.WithTimeout(ctx, 5*time.Second)
		value, err := call(try)
		cancel()
		if err == nil || ctx.Err() != nil {
			return must(value, err)
		}
		time.Sleep(100 * time.Millisecond)
	}
}

func numbered(pattern string, n int) string { return strings.ReplaceAll(pattern, "#", fmt.Sprint(n)) }

// subject is that of the n-th message. A % in it stands for one of four quarters.
func (s step) subject(n int) string {
	n %= max(s.Subjects, 1)
	return strings.ReplaceAll(numbered(s.Subject, n), "%", fmt.Sprint(n%4))
}

func main() {
	for in, out := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout); in.More(); {
		var s step
		check(in.Decode(&s))
		run, known := steps[s.Do]
		expect("there is a step "+s.Do, known, true)
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(context.Background(), patience)
		check(out.Encode(run(s)))
		cancel()
	}
}
