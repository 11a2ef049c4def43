// nats.go for ../../tokens/test_renewal.py.
package main

import (
	"fmt"
	"io"
	"log"
	"os"
	"time"

	"github.com/nats-io/nats.go"
)

func token() string {
	fmt.Println("asked")
	text, err := os.ReadFile(os.Getenv("TOKEN_FILE"))
	if err != nil {
		log.Fatal(err)
	}
	return string(text)
}

func main() {
	_, err := nats.Connect(os.Args[1], nats.Name("go"), nats.TokenHandler(token), nats.MaxReconnects(-1),
		nats.ReconnectWait(50*time.Millisecond), nats.ClosedHandler(func(nc *nats.Conn) { log.Fatal(nc.LastError()) }))
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("ok")
	_, _ = io.Copy(io.Discard, os.Stdin)
}
