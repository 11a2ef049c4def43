// A worker with dead letters and order per key: it appends each amount on jobs.ACCOUNT to the file ACCOUNT.ledger.
//
// Start as many as you like. The server hands out one job of an account at a time.
package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"regexp"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const retryDelay = 500 * time.Millisecond

var (
	validAccount = regexp.MustCompile(`^[a-z0-9]+$`)
	validAmount  = regexp.MustCompile(`^-?[0-9]+$`)
)

func declare(ctx context.Context, js jetstream.JetStream) (jetstream.Consumer, error) {
	for _, stream := range []jetstream.StreamConfig{
		{Name: "JOBS", Subjects: []string{"jobs.>"}, Retention: jetstream.WorkQueuePolicy},
		{Name: "DEAD", Subjects: []string{"dead.>"}},
	} {
		// An operator may have given the stream replicas or limits.
		if _, err := js.CreateStream(ctx, stream); err != nil && !errors.Is(err, jetstream.ErrStreamNameAlreadyInUse) {
			return nil, err
		}
	}
	return js.CreateOrUpdateConsumer(ctx, "JOBS", jetstream.ConsumerConfig{
		Durable: "LEDGER", FilterSubject: "jobs.*", AckPolicy: jetstream.AckExplicitPolicy, MaxDeliver: 3,
		Metadata: map[string]string{
			"troupe.dead_letter": "dead.ledger",
			"troupe.order_by":    "2", // the key is the subject's second token
		},
	})
}

// A job comes again if its ack is lost. A real ledger would store the stream sequence, and skip a repeated one.
func book(account, amount string) error {
	ledger, err := os.OpenFile(account+".ledger", os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(ledger, amount)
	return errors.Join(err, ledger.Close())
}

func handle(job jetstream.Msg) error {
	account, amount := strings.TrimPrefix(job.Subject(), "jobs."), string(job.Data())
	if !validAccount.MatchString(account) || !validAmount.MatchString(amount) {
		fmt.Println("rejected a malformed job")
		return job.Term() // no retry can help: it becomes a dead letter at once
	}
	if err := book(account, amount); err != nil {
		fmt.Printf("failed %s %s: %v\n", account, amount, err)
		return job.NakWithDelay(retryDelay) // the account's later jobs wait; the third failure makes a dead letter
	}
	fmt.Println("booked", account, amount)
	return job.Ack()
}

func main() {
	connection, err := nats.Connect(cmp.Or(os.Getenv("NATS_URL"), nats.DefaultURL), nats.MaxReconnects(-1))
	if err != nil {
		log.Fatal(err)
	}
	js, err := jetstream.New(connection)
	if err != nil {
		log.Fatal(err)
	}
	consumer, err := declare(context.Background(), js)
	if err != nil {
		log.Fatal(err)
	}
	// One job at a time: a job in this worker's buffer would hold up its account.
	consuming, err := consumer.Consume(func(job jetstream.Msg) {
		if err := handle(job); err != nil {
			log.Print(err)
		}
	}, jetstream.PullMaxMessages(1))
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("waiting for jobs")
	<-consuming.Closed()
	log.Fatal("the consumer or the connection is gone")
}
