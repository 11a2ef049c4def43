package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

func (r *run) storeConfig() string {
	dir, err := os.MkdirTemp("", "clients-go-store-")
	r.must(err, "store")
	r.later(func() { _ = os.RemoveAll(dir) })
	return fmt.Sprintf("jetstream { store_dir: %q }", dir)
}

func (r *run) jetStream(s *server) (jetstream.JetStream, context.Context) {
	nc, err := nats.Connect(s.url(), nats.MaxReconnects(-1), nats.ReconnectWait(100*time.Millisecond), nats.Timeout(limit))
	r.must(err, "connect")
	r.later(nc.Close)
	js, err := jetstream.New(nc)
	r.must(err, "jetstream")
	ctx, cancel := context.WithTimeout(context.Background(), 12*limit)
	r.later(cancel)
	return js, ctx
}

func keyValue(r *run) {
	js, ctx := r.jetStream(r.start(-1, r.storeConfig()))
	kv, err := js.CreateKeyValue(ctx, jetstream.KeyValueConfig{Bucket: "b", History: 3, LimitMarkerTTL: 3 * time.Second})
	r.must(err, "bucket")
	watcher, err := kv.Watch(ctx, "lease", jetstream.UpdatesOnly())
	r.must(err, "watch")
	revision, err := kv.Create(ctx, "key", []byte("1"))
	r.must(err, "create")
	_, err = kv.Update(ctx, "key", []byte("2"), revision)
	r.must(err, "update")
	_, err = kv.Update(ctx, "key", []byte("3"), revision)
	r.equal(errors.Is(err, jetstream.ErrKeyExists), true, "an update of an old revision is refused")
	_, err = kv.Create(ctx, "lease", nil, jetstream.KeyTTL(time.Second))
	r.must(err, "lease")
	for entry := range watcher.Updates() {
		if entry.Operation() == jetstream.KeyValuePurge {
			break
		}
	}
	keys, err := kv.Keys(ctx)
	r.must(err, "keys")
	r.equal(keys, []string{"key"}, "keys after the lease has ended")
}

// The operator pins keys. The application declares the same bucket and consumer without them.
func pinnedKeys(r *run) {
	version, err := exec.Command(r.binary, "--version").Output()
	r.must(err, "version")
	if !strings.Contains(string(version), "troupe") {
		return // nats-server only stores these keys
	}
	js, ctx := r.jetStream(r.start(-1, r.storeConfig()))
	_, err = js.CreateKeyValue(ctx, jetstream.KeyValueConfig{Bucket: "b",
		Metadata: map[string]string{"troupe.linearizable": "true", "troupe.pinned": "true"}})
	r.must(err, "the operator's bucket")
	_, err = js.CreateKeyValue(ctx, jetstream.KeyValueConfig{Bucket: "b"})
	r.must(err, "CreateKeyValue")
	_, err = js.CreateOrUpdateKeyValue(ctx, jetstream.KeyValueConfig{Bucket: "b", History: 2})
	r.must(err, "CreateOrUpdateKeyValue")
	stream, err := js.Stream(ctx, "KV_b")
	r.must(err, "stream")
	r.equal(stream.CachedInfo().Config.Metadata["troupe.linearizable"], "true", "the bucket's key")
	_, err = js.CreateOrUpdateConsumer(ctx, "KV_b", jetstream.ConsumerConfig{Durable: "W",
		Metadata: map[string]string{"troupe.dead_letter": "dead", "troupe.pinned": "true"}})
	r.must(err, "the operator's consumer")
	_, err = js.CreateConsumer(ctx, "KV_b", jetstream.ConsumerConfig{Durable: "W"})
	r.must(err, "CreateConsumer")
	consumer, err := js.CreateOrUpdateConsumer(ctx, "KV_b", jetstream.ConsumerConfig{Durable: "W", MaxDeliver: 5})
	r.must(err, "CreateOrUpdateConsumer")
	r.equal(consumer.CachedInfo().Config.Metadata["troupe.dead_letter"], "dead", "the consumer's key")
}

// A thousand connections share a work queue. The server is killed halfway: no job is lost, and none
// comes again after its ack was confirmed.
func workersOverAKill(r *run) {
	const workers, jobs = 1000, 20_000
	config := r.storeConfig()
	s := r.start(-1, config)
	js, ctx := r.jetStream(s)
	stream, err := js.CreateStream(ctx, jetstream.StreamConfig{Name: "Q", Retention: jetstream.WorkQueuePolicy})
	r.must(err, "stream")
	_, err = stream.CreateConsumer(ctx, jetstream.ConsumerConfig{Durable: "W", MaxWaiting: 4 * workers, AckWait: 2 * time.Second})
	r.must(err, "consumer")
	var seen, confirmedByFirst sync.Map
	var distinct, repeated atomic.Int64
	halfway, done := make(chan struct{}), make(chan struct{})
	for i := 0; i < jobs; i++ {
		_, err = js.PublishAsync("Q", nil, jetstream.WithStallWait(limit))
		r.must(err, "publish")
	}
	<-js.PublishAsyncComplete()
	_, err = stream.PauseConsumer(ctx, "W", time.Now().Add(time.Hour))
	r.must(err, "pause")
	for i := 0; i < workers; i++ {
		worker, _ := r.jetStream(s)
		consumer, err := worker.Consumer(ctx, "Q", "W")
		r.must(err, "bind")
		_, err = consumer.Consume(func(m jetstream.Msg) {
			about, _ := m.Metadata()
			seq := about.Sequence.Stream
			if _, was := seen.LoadOrStore(seq, true); !was {
				switch distinct.Add(1) {
				case jobs / 2:
					close(halfway)
				case jobs:
					close(done)
				}
			}
			brief, cancel := context.WithTimeout(ctx, time.Second)
			defer cancel()
			if m.DoubleAck(brief) == nil && worker.Conn().Stats().Reconnects == 0 {
				confirmedByFirst.Store(seq, true)
			}
		}, jetstream.PullMaxMessages(2), jetstream.PullExpiry(2*time.Second))
		r.must(err, "consume")
	}
	_, err = stream.ResumeConsumer(ctx, "W")
	r.must(err, "resume")
	r.before(ctx, halfway, "half of the jobs")
	s.kill()
	_ = s.wait()
	js, _ = r.jetStream(r.start(s.port, config))
	stream, err = js.Stream(ctx, "Q")
	r.must(err, "stream after the kill")
	confirmedByFirst.Range(func(seq, _ any) bool {
		if _, err := stream.GetMsg(ctx, seq.(uint64)); !errors.Is(err, jetstream.ErrMsgNotFound) {
			repeated.Add(1)
		}
		return true
	})
	r.equal(repeated.Load(), 0, "confirmed jobs that are in the queue again")
	r.before(ctx, done, "all jobs")
}

func (r *run) before(ctx context.Context, event chan struct{}, what string) {
	select {
	case <-event:
	case <-ctx.Done():
		r.fail("deadline: %s", what)
	}
}
