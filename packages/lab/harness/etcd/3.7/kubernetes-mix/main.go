// Loads etcd's API as three API servers of Kubernetes do. Each watches every prefix. They update objects
// on condition of their revisions, list prefixes in pages, and compact. The program ends when every watch has every event.
package main

import (
	"context"
	"crypto/rand"
	"flag"
	"fmt"
	"log"
	"strings"
	"sync"
	"sync/atomic"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/client/pkg/v3/transport"
	etcd "go.etcd.io/etcd/client/v3"
)

const (
	prefixes            = 5
	objectBytes         = 4096
	writers             = 100
	pageKeys            = 500
	writesPerList       = 1000
	writesPerCompaction = 5000
	attemptsMax         = 10
	// Spreads the writes over all objects. It is 1 more than writers, so each object has one writer.
	stride = writers + 1
)

var ctx = context.Background()

func main() {
	endpoints := flag.String("endpoints", "", "one for each API server")
	authority := flag.String("cacert", "", "the CA file")
	user := flag.String("user", "", "NAME:PASSWORD")
	writes := flag.Int("writes", 10000, "a multiple of 100")
	objects := flag.Int("objects", 5000, "a multiple of 100")
	fills := flag.Bool("fill", false, "only create the objects")
	flag.Parse()
	config := etcd.Config{TLS: must(transport.TLSInfo{TrustedCAFile: *authority}.ClientConfig())}
	config.Username, config.Password, _ = strings.Cut(*user, ":")
	var servers []*etcd.Client
	for endpoint := range strings.SplitSeq(*endpoints, ",") {
		config.Endpoints = []string{endpoint}
		servers = append(servers, must(etcd.New(config)))
	}

	if *fills {
		fill(servers[0], *objects)
		return
	}

	var running sync.WaitGroup
	revisions, first := list(servers[0], "/registry/")
	for _, server := range servers {
		for prefix := range prefixes {
			running.Go(func() { watch(server, prefixOf(prefix), first+1, *writes/prefixes) })
		}
	}
	var written atomic.Int64
	// For each compaction, the lists whose revisions it would remove. It waits for them.
	olderLists := make([]sync.WaitGroup, *writes/writesPerCompaction+3)
	for writer := range writers {
		server := servers[writer%len(servers)]
		running.Go(func() {
			own := map[string]int64{}
			for at := writer; at < *writes; at += writers {
				key := keyOf(at * stride % *objects)
				own[key] = update(server, key, max(own[key], revisions[key]))
				count := written.Add(1)
				if count%writesPerList == 0 {
					lists := &olderLists[(count-1)/writesPerCompaction+2]
					lists.Add(1)
					running.Go(func() {
						defer lists.Done()
						list(server, prefixOf(at%prefixes))
					})
				}
				if count%writesPerCompaction == 0 {
					running.Go(func() {
						olderLists[count/writesPerCompaction].Wait()
						compact(server, first+count-writesPerCompaction+1)
					})
				}
			}
		})
	}
	running.Wait()
}

func prefixOf(number int) string {
	return fmt.Sprintf("/registry/kind-%d/", number)
}

func keyOf(object int) string {
	return fmt.Sprint(prefixOf(object%prefixes), object)
}

func randomValue() string {
	value := make([]byte, objectBytes)
	rand.Read(value)
	return string(value)
}

func fill(server *etcd.Client, objects int) {
	var running sync.WaitGroup
	for writer := range writers {
		running.Go(func() {
			for object := writer; object < objects; object += writers {
				must(patiently(func() (*etcd.PutResponse, error) { return server.Put(ctx, keyOf(object), randomValue()) }))
			}
		})
	}
	running.Wait()
}

// update returns the new revision.
func update(server *etcd.Client, key string, revision int64) int64 {
	isCurrent := etcd.Compare(etcd.ModRevision(key), "=", revision)
	value := randomValue()
	answer := must(patiently(func() (*etcd.TxnResponse, error) {
		return server.Txn(ctx).If(isCurrent).Then(etcd.OpPut(key, value)).Else(etcd.OpGet(key)).Commit()
	}))
	if answer.Succeeded {
		return answer.Header.Revision
	}
	// An attempt that timed out may have been applied.
	found := answer.Responses[0].GetResponseRange().Kvs
	if len(found) == 0 || string(found[0].Value) != value {
		log.Fatalf("%s does not have revision %d", key, revision)
	}
	return found[0].ModRevision
}

func compact(server *etcd.Client, revision int64) {
	_, failure := patiently(func() (*etcd.CompactResponse, error) { return server.Compact(ctx, revision) })
	// An attempt that timed out may have been applied.
	if failure != nil && failure != rpctypes.ErrCompacted {
		log.Fatal(failure)
	}
}

// patiently repeats a request that the server has given up. A large etcd on a busy machine does that.
func patiently[Answer any](request func() (Answer, error)) (answer Answer, failure error) {
	for range attemptsMax {
		answer, failure = request()
		if failure == nil || !strings.HasPrefix(failure.Error(), rpctypes.ErrTimeout.Error()) {
			break
		}
	}
	return
}

// list returns the revision of each key, and the revision of the list.
func list(server *etcd.Client, prefix string) (revisions map[string]int64, revision int64) {
	revisions = map[string]int64{}
	end := etcd.WithRange(etcd.GetPrefixRangeEnd(prefix))
	for from, more := prefix, true; more; {
		page := must(server.Get(ctx, from, end, etcd.WithLimit(pageKeys), etcd.WithRev(revision)))
		if revision == 0 {
			revision = page.Header.Revision
		}
		for _, object := range page.Kvs {
			revisions[string(object.Key)] = object.ModRevision
			from = string(object.Key) + "\x00"
		}
		more = page.More
	}
	return
}

func watch(server *etcd.Client, prefix string, from int64, events int) {
	for answer := range server.Watch(ctx, prefix, etcd.WithPrefix(), etcd.WithRev(from), etcd.WithPrevKV()) {
		if events -= len(must(answer.Events, answer.Err())); events == 0 {
			return
		}
	}
	log.Fatalf("the watch of %s lacks %d events", prefix, events)
}

func must[Result any](result Result, failure error) Result {
	if failure != nil {
		log.Fatal(failure)
	}
	return result
}
