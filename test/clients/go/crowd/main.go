// Many clients that connect at once, for bench/storm: crowd -clients N -limit D -to URLS [URL...]
//
// Each further URL gets that many clients first. Then the program prints a line, and begins when it
// has read one. Its result is "arrived tries closed"; the clients stay until the input ends.
package main

import (
	"bufio"
	"crypto/tls"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
)

const fillers = 8

var arrived, tries, closed atomic.Int64

// connect tries until it is in, with the pauses of the library's own reconnects.
func connect(urls []string, countsClose bool) {
	for {
		url := urls[rand.N(len(urls))]
		options := []nats.Option{nats.NoReconnect()}
		if strings.HasPrefix(url, "tls:") {
			options = append(options, nats.Secure(&tls.Config{InsecureSkipVerify: true, CurvePreferences: []tls.CurveID{tls.X25519}}))
		}
		tries.Add(1)
		if nc, err := nats.Connect(url, options...); err == nil {
			if countsClose {
				nc.SetClosedHandler(func(*nats.Conn) { closed.Add(1) })
			}
			arrived.Add(1)
			return
		}
		time.Sleep(nats.DefaultReconnectWait + rand.N(nats.DefaultReconnectJitterTLS))
	}
}

// crowd connects `count` clients, `atOnce` at a time. The channel closes when all are in.
func crowd(count, atOnce int, urls []string, countsClose bool) <-chan struct{} {
	var group sync.WaitGroup
	group.Add(atOnce)
	for first := range atOnce {
		go func() {
			defer group.Done()
			for n := first; n < count; n += atOnce {
				connect(urls, countsClose)
			}
		}()
	}
	done := make(chan struct{})
	go func() { group.Wait(); close(done) }()
	return done
}

func main() {
	clients := flag.Int("clients", 2000, "clients of the storm")
	limit := flag.Duration("limit", time.Minute, "the storm is broken off after it")
	to := flag.String("to", "", "URLs, with commas")
	flag.Parse()
	targets, input := strings.Split(*to, ","), bufio.NewScanner(os.Stdin)
	for _, url := range flag.Args() {
		<-crowd(*clients, fillers, []string{url}, slices.Contains(targets, url))
	}
	arrived.Store(0)
	tries.Store(0)
	fmt.Println("ready")
	input.Scan()
	select {
	case <-crowd(*clients, *clients, targets, true):
	case <-time.After(*limit):
	}
	fmt.Println(arrived.Load(), tries.Load(), closed.Load())
	input.Scan()
}
