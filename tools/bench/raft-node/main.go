// One of three processes that replicate a counter with hashicorp/raft and its BoltDB store, which syncs every commit.
//
// Arguments: the directory, this process's place among the addresses, and the addresses. Requests and replies are lines of JSON.
package main

import (
	"bufio"
	"encoding/binary"
	"encoding/json"
	"io"
	"log"
	"os"
	"path/filepath"
	"sort"
	"strconv"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	boltdb "github.com/hashicorp/raft-boltdb"
)

const commandBytes = 64

type counter struct{ bytes uint64 }

func (c *counter) Apply(entry *raft.Log) interface{} {
	c.bytes += uint64(len(entry.Data))
	return c.bytes
}

func (c *counter) Snapshot() (raft.FSMSnapshot, error) { return &counter{c.bytes}, nil }

func (c *counter) Restore(from io.ReadCloser) error {
	defer from.Close()
	return binary.Read(from, binary.BigEndian, &c.bytes)
}

func (c *counter) Persist(sink raft.SnapshotSink) error {
	if err := binary.Write(sink, binary.BigEndian, c.bytes); err != nil {
		sink.Cancel()
		return err
	}
	return sink.Close()
}

func (c *counter) Release() {}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func start(directory, own string, addresses []string) *raft.Raft {
	config := raft.DefaultConfig()
	config.LocalID = raft.ServerID(own)
	config.MaxAppendEntries = 1024
	store, err := boltdb.NewBoltStore(filepath.Join(directory, "raft.db"))
	check(err)
	cached, err := raft.NewLogCache(4096, store)
	check(err)
	snapshots, err := raft.NewFileSnapshotStore(directory, 1, os.Stderr)
	check(err)
	transport, err := raft.NewTCPTransport(own, nil, 3, 10*time.Second, os.Stderr)
	check(err)
	var members raft.Configuration
	for _, address := range addresses {
		members.Servers = append(members.Servers, raft.Server{ID: raft.ServerID(address), Address: raft.ServerAddress(address)})
	}
	check(raft.BootstrapCluster(config, cached, store, snapshots, transport, members))
	node, err := raft.NewRaft(config, &counter{}, cached, store, snapshots, transport)
	check(err)
	for node.Leader() == "" {
		time.Sleep(50 * time.Millisecond)
	}
	return node
}

// Only the leader takes commands, so any other process reports none.
func run(node *raft.Raft, callers int, seconds float64) map[string]interface{} {
	var lock sync.Mutex
	var group sync.WaitGroup
	var times []float64
	errors := 0
	began := time.Now()
	for caller := 0; caller < callers && node.State() == raft.Leader; caller++ {
		group.Add(1)
		go func() {
			defer group.Done()
			var own []float64
			failed := 0
			for failed == 0 && time.Since(began).Seconds() < seconds {
				sent := time.Now()
				if node.Apply(make([]byte, commandBytes), 0).Error() == nil {
					own = append(own, time.Since(sent).Seconds()*1000)
				} else {
					failed++
				}
			}
			lock.Lock()
			defer lock.Unlock()
			times = append(times, own...)
			errors += failed
		}()
	}
	group.Wait()
	result := map[string]interface{}{"operations": len(times), "seconds": time.Since(began).Seconds(), "errors": errors}
	if len(times) > 0 {
		sort.Float64s(times)
		result["p50Ms"], result["p99Ms"] = times[len(times)/2], times[len(times)*99/100]
	}
	return result
}

func main() {
	place, err := strconv.Atoi(os.Args[2])
	check(err)
	addresses := os.Args[3:]
	node := start(os.Args[1], addresses[place], addresses)
	replies := json.NewEncoder(os.Stdout)
	check(replies.Encode(map[string]string{"type": "ready", "address": addresses[place]}))
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var request struct {
			Callers int
			Seconds float64
		}
		check(json.Unmarshal(lines.Bytes(), &request))
		check(replies.Encode(map[string]interface{}{"type": "loaded", "result": run(node, request.Callers, request.Seconds)}))
	}
}
