package main

import (
	"context"
	"fmt"
	"log"
	"math/rand/v2"
	"net"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const (
	timeout  = time.Second      // of a request
	patience = 40 * time.Second // for a cluster that has a quorum
)

// A workload has the same clients at each node, and collects their operations.
type workload struct {
	urls     []string
	began    time.Time
	stopping atomic.Bool // ends the clients, but for the workers
	drained  atomic.Bool // ends the workers
	writers  sync.WaitGroup
	workers  sync.WaitGroup

	mutex   sync.Mutex
	history []operation
	served  map[string]int64 // by node and kind: when the latest operation with a known outcome began
}

func newWorkload(urls []string) *workload {
	return &workload{urls: urls, began: time.Now(), served: map[string]int64{}}
}

func (w *workload) now() int64 { return int64(time.Since(w.began)) }

func (w *workload) record(op operation) {
	op.Return = w.now()
	w.mutex.Lock()
	defer w.mutex.Unlock()
	w.history = append(w.history, op)
	if op.Outcome == done {
		w.served[fmt.Sprint(op.Kind, " at ", op.Node)] = op.Call
	}
}

// pinned keeps a client at its node, so that a deposed leader and a node that has just started get requests too.
type pinned string

func (p pinned) Dial(network, _ string) (net.Conn, error) {
	return net.DialTimeout(network, string(p), timeout)
}

func (w *workload) connect(node int, seed, number uint64) *client {
	nc := must(nats.Connect(w.urls[node], nats.MaxReconnects(-1), nats.ReconnectWait(50*time.Millisecond), nats.Timeout(10*time.Second),
		nats.ReconnectJitter(0, 0), nats.SetCustomDialer(pinned(strings.TrimPrefix(w.urls[node], "nats://")))))
	return &client{workload: w, node: node, name: fmt.Sprintf("c%d", number), nc: nc, random: rand.New(rand.NewPCG(seed, number)),
		js: must(jetstream.New(nc, jetstream.WithDefaultTimeout(timeout)))}
}

// insist repeats a step that has to succeed.
func insist[T any](what string, step func() (T, error)) T {
	for end := time.Now().Add(patience); ; time.Sleep(20 * time.Millisecond) {
		value, err := step()
		if err == nil {
			return value
		}
		if time.Now().After(end) {
			log.Fatalf("gave up after %v waiting for %s: %v", patience, what, err)
		}
	}
}

func (w *workload) create() {
	js, ctx := w.connect(0, 0, 0).js, context.Background()
	insist("the bucket", func() (jetstream.KeyValue, error) {
		return js.CreateKeyValue(ctx, jetstream.KeyValueConfig{Bucket: "keys", Replicas: 3})
	})
	for name, retention := range map[string]jetstream.RetentionPolicy{"LOG": jetstream.LimitsPolicy, "JOBS": jetstream.WorkQueuePolicy} {
		insist(name, func() (jetstream.Stream, error) {
			return js.CreateStream(ctx, jetstream.StreamConfig{Name: name, Retention: retention, Replicas: 3, Duplicates: time.Hour})
		})
	}
	insist("the consumer", func() (jetstream.Consumer, error) {
		return js.CreateConsumer(ctx, "JOBS", jetstream.ConsumerConfig{Durable: "workers", AckWait: timeout})
	})
}

func (w *workload) start(seed uint64) {
	w.create()
	var number uint64
	run := func(node int, group *sync.WaitGroup, over *atomic.Bool, step func(*client)) {
		number++
		c := w.connect(node, seed, number)
		c.bucket = insist("the bucket", func() (jetstream.KeyValue, error) { return c.js.KeyValue(context.Background(), "keys") })
		c.jobs = insist("the consumer", func() (jetstream.Consumer, error) { return c.js.Consumer(context.Background(), "JOBS", "workers") })
		group.Add(1)
		go func() {
			defer group.Done()
			for ; !over.Load(); time.Sleep(time.Duration(c.random.IntN(40)) * time.Millisecond) {
				step(c)
			}
		}()
	}
	for node := range w.urls {
		for _, step := range []func(*client){(*client).useKey, (*client).useKey, (*client).publish, (*client).enqueue} {
			run(node, &w.writers, &w.stopping, step)
		}
		run(node, &w.workers, &w.drained, (*client).work)
	}
}

// awaitProgress returns when operations of each kind, begun after this call, have succeeded at each of these nodes.
func (w *workload) awaitProgress(nodes []string) {
	since := w.now()
	for _, node := range nodes {
		for _, kind := range []string{"write", "read", "publish", "enqueue", "ack"} {
			insist("progress", func() (any, error) {
				w.mutex.Lock()
				defer w.mutex.Unlock()
				if w.served[kind+" at "+node] < since {
					return nil, fmt.Errorf("no %s succeeds at node %s, counted from 0", kind, node)
				}
				return nil, nil
			})
		}
	}
}

// finish lets the workers empty the queue, then reads each key and each message.
func (w *workload) finish() []operation {
	w.stopping.Store(true)
	w.writers.Wait()
	c := w.connect(0, 0, 0)
	insist("an empty queue", func() (any, error) {
		state, err := c.state("JOBS")
		if err == nil && state.Msgs > 0 {
			err = fmt.Errorf("%d jobs are left, from sequence %d on", state.Msgs, state.FirstSeq)
		}
		return nil, err
	})
	w.drained.Store(true)
	w.workers.Wait()
	keys := map[string]bool{}
	for _, op := range only(w.history, "write") {
		keys[op.Key] = true
	}
	for key := range keys {
		insist("key "+key, func() (uint64, error) { return c.read(key) })
	}
	last := insist("the stream's state", func() (jetstream.StreamState, error) { return c.state("LOG") }).LastSeq
	for sequence := uint64(1); sequence <= last; sequence++ {
		request := `{"seq":` + strconv.FormatUint(sequence, 10) + `}`
		if m := insist(request, func() (message, error) { return c.get("LOG", request) }); m.Seq != 0 {
			w.record(operation{Kind: "stored", Key: string(m.Data), Sequence: m.Seq, Outcome: done, Call: w.now()})
		}
	}
	return w.history
}
