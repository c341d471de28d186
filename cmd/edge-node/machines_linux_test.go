//go:build e2e

package main

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/cmd/edge-node/internal/children"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/devcmd"
	"github.com/starling-im/starling/cmd/edge-node/internal/home"
	"github.com/starling-im/starling/cmd/edge-node/internal/nodecmd"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/identity"
)

// otherApp is a second tenant of such a mesh.
const otherApp = "other"

// machines says how the nodes of a mesh run.
type machines struct {
	network *lan                     // nil = all are on this machine's loopback interface; else each has a machine there
	nodes   int                      // all in one region
	binary  string                   // of edge-node; "" = this one
	before  func(node string) string // commands of a shell that is to become the node; nil = none
}

// run runs a mesh as dev --processes does, with a second app.
func (x machines) run(t *testing.T, data string) *devMesh {
	t.Helper()
	m := &devMesh{home: t.TempDir(), said: &heard{also: testLog{t, "dev"}}}
	a := &app{&cli.App{Home: m.home, Context: "default", LogLevel: "error", Stdout: io.Discard, Stderr: testLog{t, "dev"}}}
	o := devcmd.Options{
		Regions: []string{"fra"}, Nodes: x.nodes, Data: data, Limits: starling.Bench, LogLevel: "error", FlagSet: func(string) bool { return false },
		Replace: geo.FailedGrace, CertLife: identity.NodeLife,
	}
	p, err := planMachines(o, x.network)
	if err != nil {
		t.Fatal(err)
	}
	family := children.New(children.Config{Children: x.children(t, p), RestartAfter: 200 * time.Millisecond, Log: io.MultiWriter(m.said, &m.lives)})
	ctx, stop := context.WithCancel(context.WithoutCancel(t.Context()))
	var running sync.WaitGroup
	running.Go(func() {
		if err := family.Run(ctx); err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(func() { stop(); running.Wait(); p.Release() })
	c := p.Context(a.Context, o)
	if err := devcmd.WaitReady(t.Context(), a.App, c); err != nil {
		t.Fatal(err)
	}
	family.Settle()
	path, err := c.Save(m.home)
	if err != nil {
		t.Fatal(err)
	}
	m.ReadyInfo = devcmd.ReadyLine(c, path, &devcmd.Processes{Family: family})
	return m
}

// machinesPlan is a plan of dev whose nodes have two apps.
type machinesPlan struct{ *devcmd.Plan }

func planMachines(o devcmd.Options, network *lan) (p machinesPlan, err error) {
	p.Plan = &devcmd.Plan{Dir: o.Data, Close: func() {}, CertLife: o.CertLife}
	if err := p.Open(o); err != nil {
		return p, err
	}
	p.Keys[otherApp] = home.Key{ID: otherApp + "-dev", Secret: nodecmd.NewSecret()}
	if network == nil {
		if err := p.Bind(0); err != nil {
			return p, err
		}
		for _, s := range p.Bound {
			s.Close()
		}
	} else {
		for i := range p.Peers {
			p.Peers[i].Addr = network.at(i + 1)
		}
	}
	if err := p.Authorities(); err != nil {
		return p, err
	}
	if err := p.Identify(); err != nil {
		return p, err
	}
	for i, n := range p.Peers {
		if err := p.Node(n, o); err != nil {
			return p, err
		}
		if err := p.addApp(i); err != nil {
			return p, err
		}
	}
	return p, nil
}

func (p machinesPlan) addApp(i int) error {
	k, cfg := p.Keys[otherApp], p.Configs[i]
	cfg.Apps[0].Calls, cfg.Apps[0].UserSearch = false, false // older releases also start from this file
	cfg.Apps = append(cfg.Apps, starling.App{
		Name: otherApp, Open: true, Homes: p.Regions, Keys: []starling.AppKey{{ID: k.ID, Secret: base64.StdEncoding.EncodeToString(k.Secret)}},
	})
	return nodecmd.WriteNodeFile(cfg)
}

// children are the processes of the nodes.
func (x machines) children(t *testing.T, p machinesPlan) (all []children.Child) {
	t.Helper()
	if x.binary == "" {
		x.binary = thisBinary(t)
	}
	var err error
	for i, n := range p.Peers {
		c := children.Child{Name: n.ID, Path: programOf(p.Dir, n.ID), Args: []string{"run", "--config", p.ConfigFile(i)}, Env: append(devcmd.OwnEnv(os.Environ()), asProgram+"=1")}
		before := ""
		if x.before != nil {
			before = x.before(n.ID)
		}
		install(t, c.Path, before, x.binary)
		if x.network != nil {
			c.Args = append([]string{"--net=" + filepath.Join("/run/netns", x.network.ns(n.ID)), c.Path}, c.Args...)
			if c.Path, err = exec.LookPath("nsenter"); err != nil {
				t.Fatal(err)
			}
		}
		all = append(all, c)
	}
	return all
}

// programOf is what runs a node: it can be another one after a restart.
func programOf(data, node string) string { return filepath.Join(data, node+".sh") }

func thisBinary(t *testing.T) string {
	t.Helper()
	path, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// install makes a script that becomes a binary.
func install(t *testing.T, path, before, binary string) {
	t.Helper()
	script := fmt.Sprintf("#!/bin/sh\nset -e\n%s\nexec %s \"$@\"\n", before, binary)
	if err := errors.Join(os.WriteFile(path+".new", []byte(script), 0o700), os.Rename(path+".new", path)); err != nil {
		t.Fatal(err)
	}
}

// host is the address of a node without its port.
func (m *devMesh) host(node string) string {
	for _, n := range m.Nodes {
		if n.ID == node {
			host, _, _ := net.SplitHostPort(n.QUIC)
			return host
		}
	}
	return ""
}
