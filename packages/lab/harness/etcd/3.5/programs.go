//go:build programs

// Package etcd pins the etcd 3.5 that the client library is tested with. etcd-releases.ts builds it.
package etcd

import _ "go.etcd.io/etcd/server/v3"
