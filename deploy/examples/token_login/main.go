// Logs in with an OIDC or Kubernetes token, and prints the messages of a subject: token_login TOKEN_FILE SUBJECT
//
// The server closes the connection when the token expires. The client then reads the file again, and reconnects.
package main

import (
	"cmp"
	"fmt"
	"log"
	"os"
	"strings"

	"github.com/nats-io/nats.go"
)

func readToken(path string) string {
	text, err := os.ReadFile(path)
	if err != nil {
		log.Print(err)
	}
	return strings.TrimSpace(string(text))
}

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: token_login TOKEN_FILE SUBJECT")
	}
	tokenFile, subject := os.Args[1], os.Args[2]
	closed := make(chan struct{})
	connection, err := nats.Connect(cmp.Or(os.Getenv("NATS_URL"), nats.DefaultURL),
		nats.TokenHandler(func() string { return readToken(tokenFile) }), // called for each login
		nats.IgnoreAuthErrorAbort(),                                      // the file may be renewed late
		nats.MaxReconnects(-1),
		nats.ClosedHandler(func(*nats.Conn) { close(closed) }))
	if err != nil {
		log.Fatal(err)
	}
	_, err = connection.Subscribe(subject, func(message *nats.Msg) { fmt.Println(message.Subject, string(message.Data)) })
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("logged in")
	<-closed
	log.Fatal("the connection is closed: ", connection.LastError())
}
