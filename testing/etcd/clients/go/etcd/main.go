// Package main is the server of etcd, built from its module: `npm run test:long -- etcd-check` compares Relevo with it.
package main

import (
	"os"

	"go.etcd.io/etcd/server/v3/etcdmain"
)

func main() { etcdmain.Main(os.Args) }
