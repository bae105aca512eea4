// Command go-client does with etcd's own Go client what programs written in Go do, and prints how it went as JSON. The
// interop suites run it against Synod and against a real etcd.
package main

import (
	"encoding/json"
	"fmt"
	"os"
	"strconv"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) != 3 || args[0] != "cancel-calls" {
		return fmt.Errorf("usage: go-client cancel-calls ENDPOINT COUNT")
	}
	count, err := strconv.Atoi(args[2])
	if err != nil {
		return err
	}
	report, err := cancelCalls(args[1], count)
	if err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(report)
}
