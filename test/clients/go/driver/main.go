// nats.go under the commands of ../../scenes/driven.py.
package main

import (
	"bufio"
	"errors"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func connect() *nats.Conn {
	return must(nats.Connect(os.Args[1], nats.MaxReconnects(-1), nats.ReconnectWait(100*time.Millisecond),
		nats.ReconnectHandler(func(*nats.Conn) { fmt.Println("reconnected") }),
		nats.LameDuckModeHandler(func(*nats.Conn) { fmt.Println("ldm") })))
}

func run(nc *nats.Conn, words []string) {
	number := func(i int) int { return must(strconv.Atoi(words[i])) }
	switch words[0] {
	case "sub":
		must(nc.QueueSubscribe(words[1], strings.Join(words[2:], ""), func(m *nats.Msg) {
			fmt.Println(m.Subject, string(m.Data))
			if m.Reply != "" {
				check(m.Respond(m.Data))
			}
		}))
	case "pub":
		check(nc.Publish(words[1], []byte(words[2])))
	case "request":
		if m, err := nc.Request(words[1], []byte(words[2]), time.Minute); errors.Is(err, nats.ErrNoResponders) {
			fmt.Println("reply none")
		} else {
			fmt.Println("reply", string(must(m, err).Data))
		}
	case "count":
		left := number(2)
		must(nc.Subscribe(words[1], func(*nats.Msg) {
			if left--; left == 0 {
				fmt.Println("counted")
			}
		}))
	case "flood":
		payload := make([]byte, number(3))
		for range number(2) {
			check(nc.Publish(words[1], payload))
		}
	case "crowd":
		for range number(1) {
			connect()
		}
	}
}

func main() {
	nc := connect()
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		run(nc, strings.Fields(lines.Text()))
		check(nc.FlushTimeout(time.Minute))
		fmt.Println("ok")
	}
}
