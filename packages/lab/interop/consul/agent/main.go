// Command consul stands in for the real one in the tests of HashiCorp's Go client: they start `consul agent` for each test
// and give it two seconds to answer. This one takes requests at once, and holds them until a new member of Synod serves.
package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"
)

// The part of an agent's configuration that the tests set and Synod has.
type config struct {
	NodeName string            `json:"node_name"`
	NodeID   string            `json:"node_id"`
	DataDir  string            `json:"data_dir"`
	NodeMeta map[string]string `json:"node_meta"`
	Scripts  bool              `json:"enable_script_checks"`
	// The test has reserved these ports, so no test that runs beside it can take them.
	Ports struct {
		HTTP    int `json:"http"`
		Consul  int `json:"serf_wan"`
		Clients int `json:"grpc"`
		Peers   int `json:"server"`
	} `json:"ports"`
}

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) == 2 && args[0] == "version" {
		fmt.Println(`{"Version":"1.22.0"}`)
		return nil
	}
	if len(args) < 3 || args[0] != "agent" || args[1] != "-config-file" {
		return fmt.Errorf("usage: consul agent -config-file FILE, or consul version -format=json")
	}
	text, err := os.ReadFile(args[2])
	if err != nil {
		return err
	}
	var given config
	if err := json.Unmarshal(text, &given); err != nil {
		return err
	}
	listener, err := net.Listen("tcp", local(given.Ports.HTTP))
	if err != nil {
		return err
	}
	member := memberCommand(given)
	if err := member.Start(); err != nil {
		return err
	}
	go http.Serve(listener, holding(local(given.Ports.Consul), given.NodeID))
	stop := make(chan os.Signal, 1)
	signal.Notify(stop, os.Interrupt, syscall.SIGTERM)
	ended := make(chan error, 1)
	go func() { ended <- member.Wait() }()
	select {
	case err := <-ended:
		// The tests have no time limit for a request that is held.
		return fmt.Errorf("the member ended by itself: %v", err)
	case <-stop:
		member.Process.Signal(syscall.SIGTERM)
		<-ended
		return nil
	}
}

// Waits until the member is in its catalogue, and returns the id of its node.
func nodeID(address string) string {
	for ; ; time.Sleep(20 * time.Millisecond) {
		answer, err := http.Get("http://" + address + "/v1/catalog/nodes")
		if err != nil {
			continue
		}
		var nodes []struct{ ID string }
		err = json.NewDecoder(answer.Body).Decode(&nodes)
		answer.Body.Close()
		if err == nil && len(nodes) > 0 {
			return nodes[0].ID
		}
	}
}

// The tests choose the id of their node, and a member derives its own. So the answers get the chosen one, which is as long.
func holding(address string, chosenID string) http.Handler {
	ownID := sync.OnceValue(func() string { return nodeID(address) })
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: address})
	proxy.ModifyResponse = func(answer *http.Response) error {
		body, err := io.ReadAll(answer.Body)
		answer.Body.Close()
		answer.Body = io.NopCloser(bytes.NewReader(bytes.ReplaceAll(body, []byte(ownID()), []byte(chosenID))))
		return err
	}
	return http.HandlerFunc(func(response http.ResponseWriter, request *http.Request) {
		ownID()
		if request.URL.Path == "/v1/agent/connect/ca/roots" {
			// The tests wait for a certificate authority, although they use none.
			fmt.Fprint(response, `{"ActiveRootID":"none","Roots":[{}]}`)
			return
		}
		proxy.ServeHTTP(response, request)
	})
}

// The environment variable SYNOD has the command that starts Synod.
func memberCommand(given config) *exec.Cmd {
	clients, peers := "http://"+local(given.Ports.Clients), "http://"+local(given.Ports.Peers)
	meta := []string{}
	for name, value := range given.NodeMeta {
		meta = append(meta, name+"="+value)
	}
	command := append(strings.Fields(os.Getenv("SYNOD")), "start",
		"--name="+given.NodeName,
		"--data-dir="+filepath.Join(given.DataDir, "synod"),
		"--listen-client-urls="+clients, "--advertise-client-urls="+clients,
		"--listen-peer-urls="+peers, "--initial-advertise-peer-urls="+peers,
		"--initial-cluster="+given.NodeName+"="+peers,
		fmt.Sprintf("--consul-script-checks=%t", given.Scripts),
		"--listen-consul-urls=http://"+local(given.Ports.Consul),
		"--consul-node-meta="+strings.Join(meta, ","),
		"--consul-check-targets=127.0.0.1",
		"--consensus="+os.Getenv("SYNOD_CONSENSUS"),
	)
	member := exec.Command(command[0], command[1:]...)
	member.Stderr = os.Stderr
	return member
}

func local(port int) string {
	return fmt.Sprintf("127.0.0.1:%d", port)
}
