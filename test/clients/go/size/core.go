// Steps of core NATS.
package main

import (
	"context"
	"fmt"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// connect opens Count connections to the URLs in turn.
func connect(s step) any {
	for i := range s.Count {
		options := []nats.Option{nats.NoReconnect(), nats.Timeout(patience)}
		if len(s.Users) > 0 {
			options = append(options, nats.UserInfo(s.Users[i], "pw"))
		}
		conns = append(conns, must(nats.Connect(s.URLs[i%len(s.URLs)], options...)))
	}
	js = must(jetstream.New(conns[0]))
	return nil
}

func closeAll(step) any {
	for _, nc := range conns {
		nc.Close()
	}
	conns = nil
	return nil
}

// logIn lets each connection make its first call of the JetStream API.
func logIn(step) any {
	for _, nc := range conns {
		own := must(jetstream.New(nc))
		patiently(func(try context.Context) (*jetstream.AccountInfo, error) { return own.AccountInfo(try) })
	}
	return nil
}

func subscribe(s step) any {
	unread := make(chan *nats.Msg)
	for i := range s.Count {
		must(conns[i%len(conns)].ChanSubscribe(fmt.Sprintf("device.%08d.command", i), unread))
	}
	for _, nc := range conns {
		check(nc.FlushWithContext(ctx))
	}
	return nil
}

// resubscribe lets the connections take turns to subscribe to a new inbox, and to give it up.
func resubscribe(s step) any {
	unread := make(chan *nats.Msg)
	for i := range s.Count {
		nc := conns[i%len(conns)]
		sub := must(nc.ChanSubscribe(nc.NewInbox(), unread))
		check(nc.FlushWithContext(ctx))
		check(sub.Unsubscribe())
		check(nc.FlushWithContext(ctx))
	}
	return nil
}

// touch lets the connections of each user publish twice to each subject, and one of them receive that.
func touch(s step) any {
	for first := 0; first < len(conns); first += s.Count {
		own := conns[first : first+s.Count]
		sub := must(own[0].SubscribeSync(">"))
		check(own[0].FlushWithContext(ctx))
		for _, nc := range own {
			for i := range 2 * s.Subjects {
				check(nc.Publish(s.subject(i), nil))
			}
			for range 2 * s.Subjects {
				must(sub.NextMsgWithContext(ctx))
			}
		}
	}
	return nil
}
