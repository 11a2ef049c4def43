// A publisher that works on behind the following steps, with the timeout and the retries that nats.go has by default.
package main

import (
	"context"
	"sync"
	"time"
)

// waits sums up the publishes. Times are in seconds.
type waits struct {
	Confirmed int
	Failures  []string
	Longest   float64 // from a publish to its PubAck or failure
	Began     float64 // of that publish, since 1970
}

var steady struct {
	sync.Mutex
	waits
	stop    chan struct{}
	running sync.WaitGroup
}

func publishTimed(subject string, body []byte) {
	defer steady.running.Done()
	began := time.Now()
	_, err := js.Publish(context.Background(), subject, body)
	took := time.Since(began).Seconds()
	steady.Lock()
	defer steady.Unlock()
	if err == nil {
		steady.Confirmed++
	} else {
		steady.Failures = append(steady.Failures, err.Error())
	}
	if took > steady.Longest {
		steady.Longest, steady.Began = took, float64(began.UnixMicro())/1e6
	}
}

// keepPublishing begins Rate publishes a second. None waits for an earlier one.
func keepPublishing(s step) any {
	text()
	steady.waits, steady.stop = waits{Failures: []string{}}, make(chan struct{})
	steady.running.Add(1)
	go func() {
		defer steady.running.Done()
		ticks := time.NewTicker(time.Duration(float64(time.Second) / s.Rate))
		defer ticks.Stop()
		for n := 0; ; n++ {
			select {
			case <-steady.stop:
				return
			case <-ticks.C:
				steady.running.Add(1)
				go publishTimed(s.subject(n), letters(s.Bytes))
			}
		}
	}()
	return nil
}

// stopPublishing returns the waits when the last publish has ended.
func stopPublishing(step) any {
	close(steady.stop)
	steady.running.Wait()
	return steady.waits
}
