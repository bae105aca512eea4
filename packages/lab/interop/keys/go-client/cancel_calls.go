package main

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
)

const timeout = 60 * time.Second

// cancelReport says what became of a client that cancelled many calls at once.
type cancelReport struct {
	// Connections is how many the client made: more than one, if the server ended the first.
	Connections int64 `json:"connections"`
	// Cancelled is how many calls were open when their contexts ended.
	Cancelled int `json:"cancelled"`
	// Delivered is how many of the puts after that the watch beside them was told of.
	Delivered int `json:"delivered"`
}

// cancelCalls opens count watches and as many reads on one connection, beside a watch that the program needs, and
// cancels them all at once, twice.
func cancelCalls(endpoint string, count int) (*cancelReport, error) {
	var report cancelReport
	dialer := func(ctx context.Context, address string) (net.Conn, error) {
		atomic.AddInt64(&report.Connections, 1)
		return (&net.Dialer{}).DialContext(ctx, "tcp", address)
	}
	client, err := clientv3.New(clientv3.Config{
		Endpoints:   []string{endpoint},
		DialTimeout: timeout,
		Logger:      zap.NewNop(),
		DialOptions: []grpc.DialOption{grpc.WithContextDialer(dialer)},
	})
	if err != nil {
		return nil, err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()

	needed := client.Watch(ctx, "needed", clientv3.WithCreatedNotify())
	if first := <-needed; !first.Created {
		return nil, fmt.Errorf("the watch was not created: %v", first.Err())
	}
	for round := range 2 {
		cancelled, err := cancelAtOnce(ctx, client, count)
		if err != nil {
			return nil, err
		}
		report.Cancelled += cancelled
		if _, err := client.Put(ctx, "needed", strconv.Itoa(round)); err != nil {
			return nil, fmt.Errorf("a put after the cancelled calls: %w", err)
		}
		for _, event := range (<-needed).Events {
			if string(event.Kv.Value) == strconv.Itoa(round) {
				report.Delivered++
			}
		}
	}
	return &report, nil
}

// cancelAtOnce gives each watch metadata of its own, as tracing does: the client then opens a stream for each.
func cancelAtOnce(ctx context.Context, client *clientv3.Client, count int) (int, error) {
	calls, cancel := context.WithCancel(ctx)
	defer cancel()
	watches := make([]clientv3.WatchChan, count)
	for at := range watches {
		traced := metadata.AppendToOutgoingContext(calls, "trace", strconv.Itoa(at))
		watches[at] = client.Watch(traced, "other", clientv3.WithCreatedNotify())
	}
	for _, watch := range watches {
		if first := <-watch; !first.Created {
			return 0, fmt.Errorf("one of %d watches was not created: %v", count, first.Err())
		}
	}
	var reads sync.WaitGroup
	for range count {
		reads.Go(func() { _, _ = client.Get(calls, "other") })
	}
	cancel()
	reads.Wait()
	for _, watch := range watches {
		for range watch {
		}
	}
	return count, nil
}
