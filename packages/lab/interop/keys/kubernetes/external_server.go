package testserver

import (
	"fmt"
	"net"
	"os"
	"testing"

	"go.etcd.io/etcd/server/v3/embed"
)

// externalEndpoints asks storage.test.ts for a new cluster, which lasts as long as the connection.
func externalEndpoints(t testing.TB, cfg *embed.Config) []string {
	connection, err := net.Dial("tcp", os.Getenv("CLUSTER_SOURCE"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { connection.Close() })
	fmt.Fprint(connection, cfg.WatchProgressNotifyInterval)
	var endpoint string
	if _, err := fmt.Fscanln(connection, &endpoint); err != nil {
		t.Fatal(err)
	}
	return []string{endpoint}
}
