package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// A client has one connection, and sends one request at a time.
type client struct {
	*workload
	node   int
	name   string
	nc     *nats.Conn
	js     jetstream.JetStream
	bucket jetstream.KeyValue
	jobs   jetstream.Consumer
	random *rand.Rand

	count    uint64
	key      string // the last one that it used,
	revision uint64 // and the revision that it saw
	pending  string // the id of a message that has no PubAck yet
}

type message struct {
	Seq  uint64
	Data []byte
}

func (c *client) unique() string {
	c.count++
	return fmt.Sprintf("%s-%d", c.name, c.count)
}

func (c *client) begin(kind, key string) operation {
	return operation{Kind: kind, Key: key, Node: c.node, Outcome: unknown, Call: c.now()}
}

// get asks the leader: the library would use a direct get, which may be stale. A missing message has the sequence 0.
func (c *client) get(stream, request string) (message, error) {
	var answer struct {
		Message message
		Error   *jetstream.APIError
	}
	reply, err := c.nc.Request("$JS.API.STREAM.MSG.GET."+stream, []byte(request), timeout)
	if err != nil {
		return message{}, err
	}
	check(json.Unmarshal(reply.Data, &answer))
	if answer.Error != nil && answer.Error.ErrorCode != jetstream.JSErrCodeMessageNotFound {
		return message{}, answer.Error
	}
	return answer.Message, nil
}

func (c *client) state(name string) (jetstream.StreamState, error) {
	stream, err := c.js.Stream(context.Background(), name)
	if err != nil {
		return jetstream.StreamState{}, err
	}
	return stream.CachedInfo().State, nil
}

func (c *client) read(key string) (uint64, error) {
	op := c.begin("read", key)
	m, err := c.get("KV_keys", `{"last_by_subj":"$KV.keys.`+key+`"}`)
	if err == nil {
		op.Outcome, op.Value, op.Sequence = done, string(m.Data), m.Seq
	}
	c.record(op)
	return m.Seq, err
}

// useKey reads or writes the key that all clients compete for. A new one comes every two seconds, so creates compete too.
func (c *client) useKey() {
	if key := fmt.Sprint("k", time.Since(c.began)/(2*time.Second)); key != c.key {
		c.key, c.revision = key, 0
	}
	if c.random.IntN(3) > 0 {
		if revision, err := c.read(c.key); err == nil {
			c.revision = revision
		}
	}
	op := c.begin("write", c.key)
	op.Value, op.Expected = c.unique(), c.revision
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	var err error
	if op.Expected == 0 {
		op.Sequence, err = c.bucket.Create(ctx, op.Key, []byte(op.Value))
	} else {
		op.Sequence, err = c.bucket.Update(ctx, op.Key, []byte(op.Value), op.Expected)
	}
	if err == nil {
		op.Outcome, c.revision = done, op.Sequence
	} else if errors.Is(err, jetstream.ErrKeyExists) {
		op.Outcome = refused
	}
	c.record(op)
}

func (c *client) send(kind, subject, id string) bool {
	op := c.begin(kind, id)
	ack, err := c.js.Publish(context.Background(), subject, []byte(id), jetstream.WithMsgID(id))
	if err == nil {
		op.Outcome, op.Sequence = done, ack.Sequence
		if ack.Duplicate {
			op.Outcome = duplicate
		}
	}
	c.record(op)
	return err == nil
}

// sendNext repeats a message until it has a PubAck.
func (c *client) sendNext(kind, subject string) {
	if c.pending == "" {
		c.pending = c.unique()
	}
	if c.send(kind, subject, c.pending) {
		c.pending = ""
	}
}

// publish also repeats old ids, which other leaders have stored.
func (c *client) publish() {
	if c.count > 0 && c.random.IntN(5) == 0 {
		c.send("publish", "LOG", fmt.Sprintf("%s-%d", c.name, c.count-c.random.Uint64N(min(c.count, 200))))
	} else {
		c.sendNext("publish", "LOG")
	}
}

func (c *client) enqueue() { c.sendNext("enqueue", "JOBS") }

// work forgets one job in ten, which has to come again.
func (c *client) work() {
	delivery := c.begin("deliver", "")
	batch, err := c.jobs.Fetch(5, jetstream.FetchMaxWait(timeout/4))
	if err != nil {
		return
	}
	for m := range batch.Messages() {
		delivery.Key, delivery.Outcome = string(m.Data()), done
		c.record(delivery)
		if c.random.IntN(10) == 0 {
			continue
		}
		ack := c.begin("ack", delivery.Key)
		ctx, cancel := context.WithTimeout(context.Background(), timeout)
		if m.DoubleAck(ctx) == nil {
			ack.Outcome = done
		}
		cancel()
		c.record(ack)
	}
}
