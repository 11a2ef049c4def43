package main

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"
)

// The state of one key, message id, job, or of the order of a stream. Each rule uses what it needs.
type state struct {
	set      bool
	value    string
	sequence uint64
}

// A rule says whether an operation can happen in a state, and gives the next state.
type rule func(state, operation) (bool, state)

func register(s state, op operation) (bool, state) {
	switch {
	case op.Kind == "read":
		return op.Value == s.value && op.Sequence == s.sequence, s
	case op.Outcome == refused:
		return op.Expected != s.sequence, s
	}
	return op.Expected == s.sequence && op.Sequence > s.sequence, state{value: op.Value, sequence: op.Sequence}
}

// A publish of unknown outcome that never arrived finds its place behind all others.
func deduplication(s state, op operation) (bool, state) {
	switch op.Outcome {
	case unknown:
		return true, state{set: true, sequence: s.sequence}
	case duplicate:
		return s.set && (s.sequence == 0 || s.sequence == op.Sequence), state{set: true, sequence: op.Sequence}
	}
	return !s.set, state{set: true, sequence: op.Sequence}
}

func order(s state, op operation) (bool, state) {
	return op.Sequence > s.sequence, state{sequence: op.Sequence}
}

func confirmation(s state, op operation) (bool, state) {
	if op.Kind == "deliver" {
		return !s.set, s
	}
	return true, state{set: true}
}

// linearizable checks the operations of each key apart.
func linearizable(what string, step rule, history []operation) (violations []string) {
	model := porcupine.Model{
		Init: func() any { return state{} },
		Step: func(s, op, _ any) (bool, any) { return step(s.(state), op.(operation)) },
	}
	keys := map[string][]porcupine.Operation{}
	for _, op := range history {
		if op.Outcome == unknown {
			op.Return = math.MaxInt64
		}
		keys[op.Key] = append(keys[op.Key], porcupine.Operation{Input: op, Call: op.Call, Return: op.Return})
	}
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		switch porcupine.CheckOperationsTimeout(model, keys[key], time.Minute) {
		case porcupine.Illegal:
			violations = append(violations, fmt.Sprintf("%s %s: not linearizable", what, key))
		case porcupine.Unknown:
			violations = append(violations, fmt.Sprintf("%s %s: Porcupine found no verdict in a minute", what, key))
		}
	}
	return violations
}

func only(history []operation, kinds ...string) []operation {
	return slices.DeleteFunc(slices.Clone(history), func(op operation) bool { return !slices.Contains(kinds, op.Kind) })
}

func answered(history []operation) []operation {
	return slices.DeleteFunc(slices.Clone(history), func(op operation) bool { return op.Outcome == unknown })
}

// Values are unique, a write needs the revision before it, and each key is read in the end. So a write of unknown outcome
// took effect exactly if a read shows its value. Leaving out the others keeps Porcupine's search small.
func keyValue(history []operation) []operation {
	ops := answered(only(history, "read"))
	revisions := map[string]uint64{}
	for _, read := range ops {
		revisions[read.Value] = read.Sequence
	}
	for _, write := range only(history, "write") {
		if write.Outcome == unknown {
			if write.Sequence = revisions[write.Value]; write.Sequence == 0 {
				continue
			}
		}
		ops = append(ops, write)
	}
	return ops
}

// appends has one operation for each acknowledged id, from its first publish to its first PubAck.
func appends(history []operation) (ops []operation) {
	began, first := map[string]int64{}, map[string]operation{}
	for _, op := range only(history, "publish") {
		if call, known := began[op.Key]; !known || op.Call < call {
			began[op.Key] = op.Call
		}
		if other, known := first[op.Key]; op.Outcome != unknown && (!known || op.Return < other.Return) {
			first[op.Key] = op
		}
	}
	for id, op := range first {
		op.Key, op.Call = "sequences", began[id]
		ops = append(ops, op)
	}
	return ops
}

func readBack(history []operation) (violations []string) {
	stored := map[string]uint64{}
	for _, op := range only(history, "stored") {
		if other, twice := stored[op.Key]; twice {
			violations = append(violations, fmt.Sprintf("message %s: stored twice, at %d and %d", op.Key, other, op.Sequence))
		}
		stored[op.Key] = op.Sequence
	}
	for _, op := range answered(only(history, "publish")) {
		if stored[op.Key] != op.Sequence {
			violations = append(violations, fmt.Sprintf("message %s: not stored at %d, as its PubAck says", op.Key, op.Sequence))
		}
	}
	return violations
}

// The workload ends with an empty queue, so a job for which no worker sent an ack has vanished.
func lostJobs(history []operation) (violations []string) {
	acked := map[string]bool{}
	for _, op := range only(history, "ack") {
		acked[op.Key] = true
	}
	for _, op := range answered(only(history, "enqueue")) {
		if !acked[op.Key] {
			violations = append(violations, fmt.Sprintf("job %s: lost", op.Key))
		}
	}
	return violations
}

func judge(history []operation) []string {
	return slices.Concat(
		linearizable("key", register, keyValue(history)),
		linearizable("message", deduplication, only(history, "publish")),
		linearizable("stream", order, appends(history)),
		linearizable("job", confirmation, answered(only(history, "deliver", "ack"))),
		readBack(history), lostJobs(history))
}
