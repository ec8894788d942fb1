// Checks one history with Porcupine, for `npm run bench:checks`. It reads a JSON list of operations from standard input
// and prints the verdict and the cost of the check as JSON.
//
// The model is the whole store, because the revision ties the keys together. A write of unknown outcome never returns
// and forks the state into "applied" and "not applied", which Porcupine searches far faster than the open return alone.
package main

import (
	"encoding/json"
	"flag"
	"log"
	"math"
	"os"
	"runtime/metrics"
	"slices"
	"syscall"
	"time"

	"github.com/anishathalye/porcupine"
)

// entry is one key's state. The zero value is an absent key.
type entry struct{ Value, CreateRevision, ModRevision, Version int64 }

type store struct {
	revision int64
	entries  []entry // Shared between states, so a write copies it.
}

type operation struct {
	Kind           string
	Key            int
	Value          int64
	IfModRevision  *int64 // A conditional get is a transaction whose comparison failed.
	StartNs, EndNs int64
	Unknown        bool
	Revision       int64
	Deleted        int64
	Read           entry
}

func (s store) with(key int, e entry) store {
	entries := slices.Clone(s.entries)
	entries[key] = e
	return store{s.revision + 1, entries}
}

func step(state, input, _ any) []any {
	before, op := state.(store), input.(*operation)
	old := before.entries[op.Key]
	after, fits := before, op.IfModRevision == nil || (*op.IfModRevision == old.ModRevision) == (op.Kind != "get")
	switch {
	case !fits:
	case op.Kind == "get":
		fits = op.Read == old
	case op.Kind == "put":
		written := entry{op.Value, old.CreateRevision, before.revision + 1, old.Version + 1}
		if old.Version == 0 {
			written.CreateRevision = written.ModRevision
		}
		after = before.with(op.Key, written)
	default:
		fits = op.Deleted == min(old.Version, 1)
		if old.Version > 0 {
			after = before.with(op.Key, entry{})
		}
	}
	if op.Unknown {
		return []any{before, after}
	}
	if !fits || op.Revision != after.revision {
		return nil
	}
	return []any{after}
}

func modelOf(keys int) porcupine.Model {
	model := porcupine.NondeterministicModel{
		Init: func() []any { return []any{store{1, make([]entry, keys)}} },
		Step: step,
		Equal: func(a, b any) bool {
			x, y := a.(store), b.(store)
			return x.revision == y.revision && slices.Equal(x.entries, y.entries)
		},
		Hash: func(state any) uint64 {
			hash := uint64(state.(store).revision)
			for _, e := range state.(store).entries {
				hash = (hash ^ uint64(e.Value<<32^e.ModRevision)) * 0x100000001b3
			}
			return hash
		},
	}
	return model.ToModel()
}

func cpuMs() float64 {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		log.Fatal(err)
	}
	return float64(usage.Utime.Nano()+usage.Stime.Nano()) / 1e6
}

func megabytes() uint64 {
	sample := []metrics.Sample{{Name: "/memory/classes/total:bytes"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64() >> 20
}

func main() {
	timeout := flag.Duration("timeout", time.Minute, "give up after this time")
	memoryMax := flag.Uint64("megabytes", 4096, "give up above this much memory")
	flag.Parse()
	var operations []*operation
	if err := json.NewDecoder(os.Stdin).Decode(&operations); err != nil {
		log.Fatal(err)
	}
	history, keys := make([]porcupine.Operation, len(operations)), 0
	for i, op := range operations {
		history[i] = porcupine.Operation{Input: op, Call: op.StartNs, Return: op.EndNs}
		if op.Unknown {
			history[i].Return = math.MaxInt64
		}
		keys = max(keys, op.Key+1)
	}

	startCPU, deadline, poll := cpuMs(), time.After(*timeout), time.Tick(20*time.Millisecond)
	done := make(chan bool)
	go func() { done <- porcupine.CheckOperations(modelOf(keys), history) }()
	verdict := ""
	for verdict == "" {
		select {
		case ok := <-done:
			verdict = map[bool]string{true: "valid", false: "invalid"}[ok]
		case <-deadline:
			verdict = "timeout"
		case <-poll:
			if megabytes() > *memoryMax {
				verdict = "out of memory"
			}
		}
	}
	result := map[string]any{"verdict": verdict, "cpuMs": cpuMs() - startCPU, "megabytes": megabytes()}
	if err := json.NewEncoder(os.Stdout).Encode(result); err != nil {
		log.Fatal(err)
	}
}
