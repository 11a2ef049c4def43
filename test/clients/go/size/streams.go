// Steps that create, fill and read streams.
package main

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

var repeated, drained atomic.Int64

// text has 16 letters in a random order, and is longer than what a compression looks back on.
var text = sync.OnceValue(func() []byte {
	all := make([]byte, 64<<20)
	for i := range all {
		all[i] = 'a' + byte(rand.N(16))
	}
	return all
})

// randomize replaces the letters by random bytes, which no compression makes smaller.
func randomize(step) any {
	must(rand.NewChaCha8([32]byte{}).Read(text()))
	return nil
}

// letters returns a payload from anywhere in text, which repeats only beyond its size.
func letters(size int) []byte {
	if size >= len(text()) {
		return bytes.Repeat(text(), size/len(text())+1)[:size]
	}
	return text()[rand.N(len(text())-size):][:size]
}

// sideBySide calls work with each number below count, from so many goroutines.
func sideBySide(count, width int, work func(int)) {
	var all sync.WaitGroup
	for first := range width {
		all.Add(1)
		go func() {
			defer all.Done()
			for n := first; n < count; n += width {
				work(n)
			}
		}()
	}
	all.Wait()
}

func createStreams(s step) any {
	sideBySide(max(s.Count, 1), 8, func(n int) {
		config := s.Stream
		config.Name = numbered(config.Name, n)
		if s.Subject != "" {
			config.Subjects = []string{numbered(s.Subject, n)}
		}
		patiently(func(try context.Context) (jetstream.Stream, error) { return js.CreateStream(try, config) })
	})
	return nil
}

func awaitMessages(s step) any {
	for must(js.Stream(ctx, s.Name)).CachedInfo().State.Msgs != uint64(s.Count) {
		time.Sleep(100 * time.Millisecond)
	}
	return nil
}

// stepDown returns when the stream has another leader.
func stepDown(s step) any {
	leader := func() string {
		stream := patiently(func(try context.Context) (jetstream.Stream, error) { return js.Stream(try, s.Name) })
		return stream.CachedInfo().Cluster.Leader
	}
	old := leader()
	must(conns[0].RequestWithContext(ctx, "$JS.API.STREAM.LEADER.STEPDOWN."+s.Name, nil))
	for now := old; now == old || now == ""; now = leader() {
		time.Sleep(10 * time.Millisecond)
	}
	return nil
}

// fill publishes quickly: only each 2,000th message has a PubAck. It returns the last sequence.
func fill(s step) any {
	last := uint64(0)
	for n := range s.Count {
		message := &nats.Msg{Subject: s.subject(n), Data: letters(s.Bytes)}
		if s.IDs {
			message.Header = nats.Header{jetstream.MsgIDHeader: {fmt.Sprint(s.Sequence + uint64(n))}}
		}
		if n%2000 == 1999 || n == s.Count-1 {
			last = must(js.PublishMsg(ctx, message)).Sequence
		} else {
			check(conns[0].PublishMsg(message))
		}
	}
	expect("last sequence", last, s.Sequence+uint64(s.Count))
	return last
}

func publishOne(subject string, body []byte) {
	patiently(func(try context.Context) (*jetstream.PubAck, error) {
		ack, err := js.Publish(try, subject, body)
		if err != nil {
			repeated.Add(1)
		}
		return ack, err
	})
}

// repeats returns how often a publish has failed, and was sent again.
func repeats(step) any { return repeated.Load() }

func publish(s step) any {
	sideBySide(s.Count, s.InFlight, func(n int) { publishOne(s.subject(n), letters(s.Bytes)) })
	return nil
}

// pace publishes at a fixed rate, and returns the p99 in seconds from the planned sending to the PubAck.
func pace(s step) any {
	var all sync.WaitGroup
	text()
	took, began := make([]time.Duration, s.Count), time.Now()
	for n := range s.Count {
		planned := began.Add(time.Duration(float64(n) / s.Rate * float64(time.Second)))
		time.Sleep(time.Until(planned))
		all.Add(1)
		go func() {
			defer all.Done()
			publishOne(s.subject(n), letters(s.Bytes))
			took[n] = time.Since(planned)
		}()
	}
	all.Wait()
	slices.Sort(took)
	return took[len(took)*99/100].Seconds()
}

// get reads the next message of each subject from Sequence on, or without a subject any message up to it.
func get(s step) any {
	stream := must(js.Stream(ctx, s.Name))
	for n := range s.Count {
		if s.Subject == "" {
			sequence := 1 + rand.N(s.Sequence)
			expect("sequence", must(stream.GetMsg(ctx, sequence)).Sequence, sequence)
		} else {
			expect("subject", must(stream.GetMsg(ctx, s.Sequence, jetstream.WithGetMsgSubject(s.subject(n)))).Subject, s.subject(n))
		}
	}
	return nil
}

// createConsumer expects Count messages to be pending.
func createConsumer(s step) any {
	expect("pending", must(js.CreateConsumer(ctx, s.Name, s.Consumer)).CachedInfo().NumPending, uint64(s.Count))
	return nil
}

// visit creates and deletes a consumer Count times.
func visit(s step) any {
	for range s.Count {
		check(js.DeleteConsumer(ctx, s.Name, must(js.CreateConsumer(ctx, s.Name, s.Consumer)).CachedInfo().Name))
	}
	return nil
}

func pull(ctx context.Context, s step, each func(jetstream.Msg)) {
	consumer := must(js.Consumer(ctx, s.Name, s.Consumer.Durable))
	for got := 0; got < s.Count; check(ctx.Err()) {
		batch := must(consumer.Fetch(min(s.Count-got, 500)))
		for message := range batch.Messages() {
			each(message)
			got++
		}
		check(batch.Error())
	}
}

// fetch takes Count messages and acknowledges none.
func fetch(s step) any {
	pull(ctx, s, func(jetstream.Msg) {})
	return nil
}

func work(s step) any {
	pull(ctx, s, func(message jetstream.Msg) { check(message.Ack()) })
	return nil
}

// drain reads the stream from its start at Rate messages a second, and goes on behind the following steps.
func drain(s step) any {
	consumer := must(js.OrderedConsumer(ctx, s.Name, jetstream.OrderedConsumerConfig{}))
	began := time.Now()
	must(consumer.Consume(func(jetstream.Msg) {
		time.Sleep(time.Until(began.Add(time.Duration(float64(drained.Add(1)) / s.Rate * float64(time.Second)))))
	}, jetstream.ConsumeErrHandler(func(_ jetstream.ConsumeContext, err error) { check(err) })))
	return nil
}

func countDrained(step) any { return drained.Load() }

// ordered reads one message by a new ordered consumer, Count times.
func ordered(s step) any {
	legacy := must(conns[0].JetStream())
	for range s.Count {
		sub := must(legacy.SubscribeSync(s.Subject, nats.OrderedConsumer(), nats.DeliverLast(), nats.BindStream(s.Name)))
		must(sub.NextMsgWithContext(ctx))
		check(sub.Unsubscribe())
	}
	return nil
}
