// nats.go under the commands of ../../roles/test_least_role.py.
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

var ctx = context.Background()

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func start(js jetstream.JetStream) {
	ordered := must(js.OrderedConsumer(ctx, "ORDERS", jetstream.OrderedConsumerConfig{FilterSubjects: []string{"orders.go"}}))
	must(ordered.Consume(func(m jetstream.Msg) { fmt.Println("ordered", string(m.Data())) }))
	must(must(js.Consumer(ctx, "ORDERS", "go")).Consume(func(m jetstream.Msg) {
		fmt.Println("durable", string(m.Data()))
		must(0, m.Ack())
	}))
	watcher := must(must(js.KeyValue(ctx, "state")).Watch(ctx, "go.>"))
	go func() {
		for entry := range watcher.Updates() {
			if entry != nil {
				fmt.Println("watch", string(entry.Value()))
			}
		}
	}()
}

func round(js jetstream.JetStream, n string) {
	keys, objects := must(js.KeyValue(ctx, "state")), must(js.ObjectStore(ctx, "go"))
	must(js.Publish(ctx, "orders.go", []byte(n)))
	must(keys.PutString(ctx, "go.k", n))
	if strconv.Itoa(len(must(keys.History(ctx, "go.k")))) != n || string(must(keys.Get(ctx, "go.k")).Value()) != n {
		log.Fatal("the key has another history")
	}
	content := strings.Repeat(n, 300_000)
	must(objects.PutString(ctx, "o", content))
	if len(must(objects.List(ctx))) != 1 || must(objects.GetString(ctx, "o")) != content {
		log.Fatal("the store has another content")
	}
	var names []string
	for name := range js.StreamNames(ctx).Name() {
		names = append(names, name)
	}
	fmt.Println("streams", strings.Join(names, " "))
	var refusal *jetstream.APIError
	if _, err := js.CreateConsumer(ctx, "ORDERS", jetstream.ConsumerConfig{FilterSubject: "orders.>"}); errors.As(err, &refusal) {
		fmt.Println("wider", refusal.Code)
	}
}

func endAtViolation(_ *nats.Conn, _ *nats.Subscription, err error) {
	if errors.Is(err, nats.ErrPermissionViolation) {
		log.Fatal(err)
	}
}

func main() {
	nc := must(nats.Connect(os.Args[1], nats.UserInfo("go", os.Getenv("PASSWORD")), nats.ErrorHandler(endAtViolation)))
	js := must(jetstream.New(nc))
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); fmt.Println("ok") {
		switch words := strings.Fields(lines.Text()); words[0] {
		case "start":
			start(js)
		case "round":
			round(js, words[1])
		}
	}
}
