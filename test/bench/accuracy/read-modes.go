// Measures the read modes with etcd's own client, as a reference for the page of `bench read-modes`. Its argument is a
// `load` in JSON, and it prints the median of each series at each endpoint, in milliseconds. It is built in the module
// workloads/apps/go, which pins the client.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	prefix      = "reference/"
	warmUp      = 4 * time.Second
	warmUpLoops = 16
)

type load struct {
	Endpoints                                        []string
	Keys, ValueBytes, KeysPerList, WatchersPerMember int
	RatePerSecond, Seconds                           float64
	// The percentage of each class of requests.
	Mix map[string]float64
}

type series struct {
	member int
	name   string
}

type measurement struct {
	load
	sync.Mutex
	clients   []*clientv3.Client
	latencies map[series][]time.Duration
	// When each put began, and when its event reached each member's measured watcher, by revision.
	putAt   map[int64]time.Time
	eventAt []map[int64]time.Time
}

func must[Value any](value Value, err error) Value {
	if err != nil {
		panic(err)
	}
	return value
}

func key(index int) string { return fmt.Sprintf("%s%08d", prefix, index) }

func connect(endpoint string) *clientv3.Client {
	return must(clientv3.New(clientv3.Config{Endpoints: []string{endpoint}}))
}

func (m *measurement) drawClass() (class string) {
	left := 100 * rand.Float64()
	for name, percent := range m.Mix {
		if class, left = name, left-percent; left < 0 {
			break
		}
	}
	return class
}

func (m *measurement) put(member, index int) int64 {
	value := strings.Repeat(".", m.ValueBytes)
	return must(m.clients[member].Put(context.Background(), key(index), value)).Header.Revision
}

func (m *measurement) request(member int) {
	class, index, start := m.drawClass(), rand.IntN(m.Keys), time.Now()
	if class == "put" {
		revision := m.put(member, index)
		m.Lock()
		defer m.Unlock()
		m.putAt[revision] = start
		return
	}
	var options []clientv3.OpOption
	if strings.HasSuffix(class, "-serializable") {
		options = append(options, clientv3.WithSerializable())
	}
	if strings.HasPrefix(class, "range") {
		index = min(index, m.Keys-m.KeysPerList)
		options = append(options, clientv3.WithRange(key(index+m.KeysPerList)))
	}
	must(m.clients[member].Get(context.Background(), key(index), options...))
	took := time.Since(start)
	m.Lock()
	defer m.Unlock()
	m.latencies[series{member, class}] = append(m.latencies[series{member, class}], took)
}

// watch opens a watch on a connection of its own, and returns once the member has confirmed it.
func (m *measurement) watch(member, from int, prevKV bool, onEvent func(revision int64, at time.Time)) {
	options := []clientv3.OpOption{clientv3.WithRange(key(m.Keys)), clientv3.WithCreatedNotify()}
	if prevKV {
		options = append(options, clientv3.WithPrevKV())
	}
	responses := connect(m.Endpoints[member]).Watch(context.Background(), key(from), options...)
	<-responses
	go func() {
		for response := range responses {
			at := time.Now()
			for _, event := range response.Events {
				onEvent(event.Kv.ModRevision, at)
			}
		}
	}()
}

// startWatchers opens the measured watchers, and then those that are load, with the defaults of a plan.
func (m *measurement) startWatchers() {
	members := len(m.Endpoints)
	m.eventAt = make([]map[int64]time.Time, members)
	for member := range members {
		m.eventAt[member] = map[int64]time.Time{}
		m.watch(member, 0, false, func(revision int64, at time.Time) {
			m.Lock()
			defer m.Unlock()
			m.eventAt[member][revision] = at
		})
	}
	for watcher := range m.WatchersPerMember * members {
		m.watch(watcher%members, watcher/members%2*m.Keys/2, watcher%2 == 1, func(int64, time.Time) {})
	}
}

// prepare writes every key, and then keeps the members busy, so that they have compiled their hot code.
func (m *measurement) prepare() {
	var loops sync.WaitGroup
	for loop := range warmUpLoops {
		loops.Go(func() {
			for index := loop; index < m.Keys; index += warmUpLoops {
				m.put(0, index)
			}
			for end := time.Now().Add(warmUp); time.Now().Before(end); {
				m.request(loop % len(m.clients))
			}
		})
	}
	loops.Wait()
	time.Sleep(time.Second)
	clear(m.latencies)
	clear(m.putAt)
}

// sendOpenLoop sends requests to the members in turn, as a Poisson process.
func (m *measurement) sendOpenLoop() {
	var requests sync.WaitGroup
	due := time.Now()
	for sent := range int(m.RatePerSecond * m.Seconds) {
		due = due.Add(time.Duration(rand.ExpFloat64() / m.RatePerSecond * float64(time.Second)))
		time.Sleep(time.Until(due))
		requests.Go(func() { m.request(sent % len(m.clients)) })
	}
	requests.Wait()
	// The last events are still on their way.
	time.Sleep(time.Second)
}

func (m *measurement) medians() []map[string]float64 {
	m.Lock()
	defer m.Unlock()
	var medians []map[string]float64
	for member, eventAt := range m.eventAt {
		medians = append(medians, map[string]float64{})
		for revision, start := range m.putAt {
			at, hasArrived := eventAt[revision]
			if !hasArrived {
				panic(fmt.Sprintf("%s delivered no event for revision %d", m.Endpoints[member], revision))
			}
			m.latencies[series{member, "watch"}] = append(m.latencies[series{member, "watch"}], at.Sub(start))
		}
	}
	for one, latencies := range m.latencies {
		slices.Sort(latencies)
		medians[one.member][one.name] = latencies[len(latencies)/2].Seconds() * 1000
	}
	return medians
}

func main() {
	m := measurement{latencies: map[series][]time.Duration{}, putAt: map[int64]time.Time{}}
	if err := json.Unmarshal([]byte(os.Args[1]), &m.load); err != nil {
		panic(err)
	}
	for _, endpoint := range m.Endpoints {
		m.clients = append(m.clients, connect(endpoint))
	}
	m.startWatchers()
	m.prepare()
	m.sendOpenLoop()
	fmt.Println(string(must(json.Marshal(m.medians()))))
}
