// Records what nats.go clients see of a cluster under faults, and judges such a history.
//
//	history URL,URL,...    runs the workload under the commands of ../../replicas/test_histories.py
//	history check FILE     prints each violation, and ends with 1 if there is one
package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
)

// Outcomes. A request that ends in any other way, as by a timeout or 10008, may take effect at any later time.
const (
	done      = "done"
	refused   = "refused"
	duplicate = "duplicate"
	unknown   = "unknown"
)

// An operation is one request as its client saw it. Times are nanoseconds of one monotonic clock.
//
//	kind     key         value    expected   sequence
//	write    of the KV   written  revision   new revision
//	read     of the KV   read                revision, 0 without the key
//	publish  message id                      of the PubAck
//	stored   message id                      where the stream has it in the end
//	enqueue, deliver, ack: the key is a job. A delivery begins with its pull request.
type operation struct {
	Kind     string `json:"kind"`
	Key      string `json:"key"`
	Value    string `json:"value"`
	Expected uint64 `json:"expected"`
	Sequence uint64 `json:"sequence"`
	Outcome  string `json:"outcome"`
	Call     int64  `json:"call"`
	Return   int64  `json:"return"`
	Node     int    `json:"node"`
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func judgeFile(path string) {
	var history []operation
	check(json.Unmarshal(must(os.ReadFile(path)), &history))
	violations := judge(history)
	for _, violation := range violations {
		fmt.Println(violation)
	}
	os.Exit(min(len(violations), 1))
}

func main() {
	if os.Args[1] == "check" {
		judgeFile(os.Args[2])
	}
	w := newWorkload(strings.Split(os.Args[1], ","))
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); fmt.Println("ok") {
		switch words := strings.Fields(lines.Text()); words[0] {
		case "start":
			w.start(must(strconv.ParseUint(words[1], 10, 64)))
		case "progress":
			w.awaitProgress(words[1:])
		case "finish":
			check(os.WriteFile(words[1], must(json.Marshal(w.finish())), 0o600))
		}
	}
}
