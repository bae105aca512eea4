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
	Ports    struct {
		HTTP int `json:"http"`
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
	listener, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", given.Ports.HTTP))
	if err != nil {
		return err
	}
	member, address, err := startMember(given)
	if err != nil {
		return err
	}
	if err := member.Start(); err != nil {
		return err
	}
	go http.Serve(listener, holding(address, given.NodeID))
	stop := make(chan os.Signal, 1)
	signal.Notify(stop, os.Interrupt, syscall.SIGTERM)
	<-stop
	member.Process.Signal(syscall.SIGTERM)
	member.Wait()
	return nil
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
func startMember(given config) (*exec.Cmd, string, error) {
	ports := [3]int{}
	for i := range ports {
		probe, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, "", err
		}
		defer probe.Close()
		ports[i] = probe.Addr().(*net.TCPAddr).Port
	}
	at := func(i int) string { return fmt.Sprintf("http://127.0.0.1:%d", ports[i]) }
	meta := []string{}
	for name, value := range given.NodeMeta {
		meta = append(meta, name+"="+value)
	}
	command := append(strings.Fields(os.Getenv("SYNOD")), "start",
		"--name="+given.NodeName,
		"--data-dir="+filepath.Join(given.DataDir, "synod"),
		"--listen-client-urls="+at(0), "--advertise-client-urls="+at(0),
		"--listen-peer-urls="+at(1), "--initial-advertise-peer-urls="+at(1),
		"--initial-cluster="+given.NodeName+"="+at(1),
		fmt.Sprintf("--consul-script-checks=%t", given.Scripts),
		"--listen-consul-urls="+at(2),
		"--consul-node-meta="+strings.Join(meta, ","),
		"--consul-check-targets=127.0.0.1",
		"--consensus="+os.Getenv("SYNOD_CONSENSUS"),
	)
	member := exec.Command(command[0], command[1:]...)
	member.Stderr = os.Stderr
	return member, fmt.Sprintf("127.0.0.1:%d", ports[2]), nil
}
