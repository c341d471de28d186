//go:build measure

package main

import (
	"net"
	"net/http"
	_ "net/http/pprof"
	"os"
	"path/filepath"
	"strconv"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

// In the builds of .ci/measure-messenger, a process serves profiles on loopback, and writes the
// address to a file in $MEASURE_PPROF that is named after its PID.
func init() {
	dir := os.Getenv("MEASURE_PPROF")
	if dir == "" {
		return
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	cli.Must(err)
	cli.Must(os.WriteFile(filepath.Join(dir, strconv.Itoa(os.Getpid())), []byte(listener.Addr().String()), 0o600))
	go func() { cli.Must(http.Serve(listener, nil)) }()
}
