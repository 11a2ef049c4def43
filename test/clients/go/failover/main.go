// nats.go under the commands of ../../replicas/test_failover.py.
package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const objectEvery = 10

var forEver = context.Background()

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

// insist repeats a call that may fail while its stream has no leader.
func insist[T any](step func(context.Context) (T, error)) T {
	for ; ; time.Sleep(50 * time.Millisecond) {
		ctx, cancel := context.WithTimeout(forEver, time.Second)
		value, err := step(ctx)
		cancel()
		passing := false
		for _, known := range []error{context.DeadlineExceeded, nats.ErrTimeout, nats.ErrNoResponders, nats.ErrDisconnected,
			jetstream.ErrNoStreamResponse, &jetstream.APIError{ErrorCode: 10008}} {
			passing = passing || errors.Is(err, known)
		}
		if !passing {
			return must(value, err)
		}
	}
}

// content has three chunks.
func content(n string) []byte { return bytes.Repeat(fmt.Appendf(nil, "%10s", n), 30_000) }

func show(reader string) jetstream.MessageHandler {
	return func(m jetstream.Msg) {
		fmt.Println(reader, string(m.Data()))
		if reader != "ordered" {
			_ = m.Ack() // without it the message comes again
		}
	}
}

type scene struct {
	js       jetstream.JetStream
	keys     jetstream.KeyValue
	objects  jetstream.ObjectStore
	stopping atomic.Bool
	written  chan int
}

// consume returns once its request waits. nats-server may confirm a consumer before the client's server knows of its subjects.
func consume(from jetstream.Consumer) {
	for {
		reader := must(from.Consume(show("consume")))
		for tries := 0; tries < 50; tries++ {
			if insist(from.Info).NumWaiting > 0 {
				return
			}
			time.Sleep(20 * time.Millisecond)
		}
		reader.Stop()
	}
}

// start leaves each Consume on its defaults: only the new leader's status makes it ask again before 30 s are over.
func (s *scene) start(replicas int) {
	stream := must(s.js.CreateStream(forEver, jetstream.StreamConfig{Name: "go", Replicas: replicas}))
	s.keys = must(s.js.CreateKeyValue(forEver, jetstream.KeyValueConfig{Bucket: "go", Replicas: replicas}))
	s.objects = must(s.js.CreateObjectStore(forEver, jetstream.ObjectStoreConfig{Bucket: "go", Replicas: replicas}))
	durable := must(stream.CreateConsumer(forEver, jetstream.ConsumerConfig{Durable: "consume", AckWait: 2 * time.Second}))
	consume(durable)
	must(must(stream.OrderedConsumer(forEver, jetstream.OrderedConsumerConfig{})).Consume(show("ordered")))
	watcher := must(s.keys.WatchAll(forEver))
	go func() {
		for entry := range watcher.Updates() {
			if entry != nil {
				fmt.Println("watch", string(entry.Value()))
			}
		}
	}()
	go s.write()
}

func (s *scene) write() {
	count := 0
	for ; !s.stopping.Load(); time.Sleep(20 * time.Millisecond) {
		count++
		n := strconv.Itoa(count)
		insist(func(ctx context.Context) (any, error) {
			return s.js.Publish(ctx, "go", []byte(n), jetstream.WithMsgID(n))
		})
		insist(func(ctx context.Context) (any, error) {
			fmt.Println("put", n)
			return s.keys.PutString(ctx, "k"+n, n)
		})
		if count%objectEvery == 0 {
			insist(func(ctx context.Context) (any, error) { return s.objects.PutBytes(ctx, "o"+n, content(n)) })
		}
		fmt.Println("written", n)
	}
	s.written <- count
}

func (s *scene) stop() {
	s.stopping.Store(true)
	for count := <-s.written; count > 0; count-- {
		n := strconv.Itoa(count)
		if string(must(s.keys.Get(forEver, "k"+n)).Value()) != n {
			log.Fatal("the key has another value: k", n)
		}
		if count%objectEvery == 0 && !bytes.Equal(must(s.objects.GetBytes(forEver, "o"+n)), content(n)) {
			log.Fatal("the object has another content: o", n)
		}
	}
}

func main() {
	nc := must(nats.Connect(os.Args[1], nats.MaxReconnects(-1), nats.ReconnectWait(100*time.Millisecond)))
	s := &scene{js: must(jetstream.New(nc, jetstream.WithDefaultTimeout(30*time.Second))), written: make(chan int)}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); fmt.Println("ok") {
		switch words := strings.Fields(lines.Text()); words[0] {
		case "start":
			s.start(must(strconv.Atoi(words[1])))
		case "stop":
			s.stop()
		}
	}
}
