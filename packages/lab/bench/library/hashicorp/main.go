// A member of the counter on hashicorp/raft. ../counter.ts is the same program on synod/consensus.
package main

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"
)

func main() {
	name, directory, port, peerPorts := os.Args[1], os.Args[2], os.Args[3], os.Args[4:]
	state := &counter{}
	member := open(name, directory, peerPorts, state)
	http.HandleFunc("/", func(response http.ResponseWriter, request *http.Request) {
		end := time.Now().Add(time.Duration(must(strconv.Atoi(request.FormValue("ms")))) * time.Millisecond)
		var acknowledged atomic.Int64
		var submitters sync.WaitGroup
		for range must(strconv.Atoi(request.FormValue("inFlight"))) {
			submitters.Go(func() {
				for time.Now().Before(end) {
					check(member.Apply([]byte{1}, 0).Error())
					acknowledged.Add(1)
				}
			})
		}
		submitters.Wait()
		check(json.NewEncoder(response).Encode(map[string]any{
			"acknowledged": acknowledged.Load(), "count": state.Load(), "isLeader": member.State() == raft.Leader,
		}))
	})
	check(http.ListenAndServe("127.0.0.1:"+port, nil))
}

// docs/benchmarks.md lists the settings that are not the defaults.
func open(name, directory string, peerPorts []string, state raft.BatchingFSM) *raft.Raft {
	config := raft.DefaultConfig()
	config.LocalID = raft.ServerID(name)
	config.LogLevel = "WARN"
	config.BatchApplyCh = true
	config.MaxAppendEntries = 1024

	var founders raft.Configuration
	var transport raft.Transport
	for at, port := range peerPorts {
		id, address := raft.ServerID(fmt.Sprint("m", at)), "127.0.0.1:"+port
		founders.Servers = append(founders.Servers, raft.Server{ID: id, Address: raft.ServerAddress(address)})
		if id == config.LocalID {
			transport = must(raft.NewTCPTransport(address, nil, 3, 10*time.Second, os.Stderr))
		}
	}
	snapshots := must(raft.NewFileSnapshotStore(directory, 2, os.Stderr))
	store := must(raftboltdb.New(raftboltdb.Options{
		Path:        filepath.Join(directory, "raft.db"),
		BoltOptions: &bbolt.Options{NoFreelistSync: true, FreelistType: bbolt.FreelistMapType, InitialMmapSize: 1 << 30},
	}))
	check(raft.BootstrapCluster(config, store, store, snapshots, transport, founders))
	return must(raft.NewRaft(config, state, must(raft.NewLogCache(4096, store)), store, snapshots, transport))
}

type counter struct{ atomic.Int64 }

func (c *counter) Apply(entry *raft.Log) any { return c.Add(int64(entry.Data[0])) }

func (c *counter) ApplyBatch(entries []*raft.Log) []any {
	results := make([]any, len(entries))
	for at, entry := range entries {
		if entry.Type == raft.LogCommand {
			results[at] = c.Apply(entry)
		}
	}
	return results
}

func (c *counter) Snapshot() (raft.FSMSnapshot, error) { return saved(c.Load()), nil }

func (c *counter) Restore(snapshot io.ReadCloser) error {
	var count int64
	err := binary.Read(snapshot, binary.BigEndian, &count)
	c.Store(count)
	return err
}

type saved int64

func (s saved) Persist(sink raft.SnapshotSink) error {
	check(binary.Write(sink, binary.BigEndian, s))
	return sink.Close()
}

func (saved) Release() {}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[Value any](value Value, err error) Value {
	check(err)
	return value
}
