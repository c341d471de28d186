package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
)

// cpuProfileLength is that of each file. A node must know it in advance, and go tool pprof merges files.
const cpuProfileLength = "3s"

// A profiler saves a node's profiles. The zero value saves nothing.
type profiler struct {
	node   *http.Client
	prefix string // of the files' paths
}

func newProfiler(p *peer, folder, name string) (profiler, error) {
	if folder == "" || p.adminSocket == "" {
		return profiler{}, nil
	}
	transport := &http.Transport{DisableKeepAlives: true}
	transport.DialContext = func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", p.adminSocket)
	}
	node := &http.Client{Transport: transport, Timeout: startWithin}
	return profiler{node, filepath.Join(folder, name)}, os.MkdirAll(folder, 0o750)
}

func (p profiler) saveHeap(ctx context.Context) error {
	if p.node == nil {
		return nil
	}
	return p.save(ctx, "heap", "heap")
}

// recordCPU saves profiles until stop is called, which waits for the last. The node may still be starting.
func (p profiler) recordCPU(ctx context.Context) (stop func() error) {
	if p.node == nil {
		return func() error { return nil }
	}
	recording, cancel := context.WithCancel(ctx)
	done := make(chan error, 1)
	go func() {
		var err error
		for n, more := 1, true; more; more = pause(recording, askEvery) == nil {
			if err = p.save(ctx, "cpu?duration="+cpuProfileLength, fmt.Sprintf("cpu-%02d", n)); err == nil {
				n++
			}
		}
		done <- err
	}()
	return func() error {
		cancel()
		return <-done
	}
}

func (p profiler) save(ctx context.Context, part, name string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://node/v1/debug/"+part, nil)
	if err != nil {
		return err
	}
	response, err := p.node.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	profile, err := io.ReadAll(response.Body)
	if err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("cannot get the profile %s: %s: %s", name, response.Status, profile)
	}
	return os.WriteFile(p.prefix+"-"+name+".pprof", profile, 0o600)
}
