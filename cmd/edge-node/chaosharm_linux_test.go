//go:build e2e

package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/nodecmd"
	"github.com/starling-im/starling/wire"
)

// A kind of harm that can be done to nodes.
type kind struct {
	name  string
	count string        // what it counts as at the end
	most  int           // so many nodes at a time; 0 = all
	lasts time.Duration // at most; 0 = it is over at once
	ends  bool          // a node may end by it
	needs need
	do    func(c *chaos, h harm) (heal func())
}

// What a kind of harm needs beside processes of one's own.
type need int

const (
	nothing need = iota
	root
	ownNetwork
	ownDisk
	cgroup
)

var kinds = []kind{
	{"kill", "kills", 1, 0, true, nothing, (*chaos).kill},
	{"kill", "kills", 2, 0, true, nothing, (*chaos).kill},
	{"kill", "kills", 0, 0, true, nothing, (*chaos).kill},
	{"stop", "stops", 1, 6 * time.Second, false, nothing, (*chaos).stop},
	{"end", "ends", 1, 0, true, nothing, (*chaos).end},
	{"drain", "drains", 1, 0, true, nothing, (*chaos).drain},
	{"few files", "shortages", 1, 3 * time.Second, true, nothing, (*chaos).fewFiles},
	{"slow way", "delays", 2, 5 * time.Second, false, nothing, (*chaos).slowWay},
	{"failing disk", "disk errors", 1, 2 * time.Second, true, root, func(c *chaos, h harm) func() { return c.disk(h, "error=EIO") }},
	{"stalled disk", "stalls", 1, 4 * time.Second, true, root, func(c *chaos, h harm) func() { return c.disk(h, "delay_enter=6000000") }},
	{"little memory", "shortages", 1, 4 * time.Second, true, cgroup, (*chaos).littleMemory},
	{"full disk", "disk errors", 1, 2 * time.Second, true, ownDisk, (*chaos).fullDisk},
	{"cut", "cuts", 2, 6 * time.Second, false, ownNetwork, (*chaos).cut},
	{"deaf", "cuts", 1, 5 * time.Second, false, ownNetwork, (*chaos).deaf},
	{"deaf to one", "cuts", 1, 5 * time.Second, false, ownNetwork, (*chaos).deafToOne},
	{"flapping", "cuts", 1, 5 * time.Second, false, ownNetwork, (*chaos).flapping},
}

// harm is what happens to some nodes from some moment of a round on.
type harm struct {
	kind
	at    time.Duration
	nodes []string
	lasts time.Duration
}

func (h harm) String() string {
	s := h.name + " " + strings.Join(h.nodes, " ")
	if h.lasts > 0 {
		s += " for " + h.lasts.String()
	}
	return s
}

// plan draws what happens to nodes within a time, all of which follows from rng. One of them
// has a small disk.
func plan(rng *rand.Rand, nodes []string, small string, able map[need]bool, within time.Duration) (all []harm) {
	for at := time.Duration(0); ; {
		at += below(rng, 3*time.Second).Round(100 * time.Millisecond)
		if at >= within {
			return all
		}
		k := kinds[rng.IntN(len(kinds))]
		if len(all) == 0 {
			k = kinds[0] // without one there is little to judge
		}
		if !able[k.needs] {
			continue
		}
		h := harm{kind: k, at: at}
		n := len(nodes)
		if k.most > 0 {
			n = 1 + rng.IntN(k.most)
		}
		for _, i := range rng.Perm(len(nodes))[:n] {
			h.nodes = append(h.nodes, nodes[i])
		}
		if k.needs == ownDisk {
			h.nodes = []string{small}
		}
		if k.lasts > 0 {
			h.lasts = (100*time.Millisecond + below(rng, k.lasts)).Round(100 * time.Millisecond)
		}
		all = append(all, h)
	}
}

// each does something to the processes of the nodes that run.
func (c *chaos) each(h harm, do func(node string, pid int) error) {
	for _, node := range h.nodes {
		if pid := c.pid(node); pid > 0 {
			if err := do(node, pid); err != nil && !errors.Is(err, syscall.ESRCH) {
				c.t.Errorf("%v: %v", h, err)
			}
		}
	}
}

func (c *chaos) kill(h harm) func() { return c.signal(h, syscall.SIGKILL) }

func (c *chaos) end(h harm) func() { return c.signal(h, syscall.SIGTERM) }

func (c *chaos) signal(h harm, sig syscall.Signal) func() {
	c.each(h, func(node string, pid int) error {
		c.ending[node] = pid
		return syscall.Kill(pid, sig)
	})
	return nil
}

func (c *chaos) stop(h harm) func() {
	var stopped []int
	c.each(h, func(_ string, pid int) error {
		stopped = append(stopped, pid)
		return syscall.Kill(pid, syscall.SIGSTOP)
	})
	return func() {
		for _, pid := range stopped {
			_ = syscall.Kill(pid, syscall.SIGCONT) // it may have been killed
		}
	}
}

// drain asks a node to go. It may refuse, since others are away; else it ends and is
// started again, in this round.
func (c *chaos) drain(h harm) func() {
	ctx, cancel := context.WithTimeout(c.t.Context(), 2*time.Second)
	defer cancel()
	_, err := nodecmd.RequestDeparture(ctx, c.admin, admin.Drain.Query(admin.DrainArgs{Node: h.nodes[0], Window: "1s"}))
	if wire.Code(err) == wire.CodeConflict {
		c.counts["refused drains"]++
		return nil
	}
	c.drained = append(c.drained, h.nodes[0])
	return nil
}

// served waits until the nodes that were to be drained have ended and serve again.
func (c *chaos) served() {
	for _, node := range c.drained {
		waitFor(c.t, node+" after its drain", func() bool {
			ctx, cancel := context.WithTimeout(c.t.Context(), 5*time.Second)
			defer cancel()
			now, err := nodecmd.RequestDeparture(ctx, c.admin, admin.DrainProgress.Query(admin.NodeArgs{Node: node}))
			return err == nil && now.Stage == starling.StageServing
		})
	}
	c.drained = nil
}

// fewFiles leaves a node two files that it may open beside those it has.
func (c *chaos) fewFiles(h harm) func() {
	limit := func(pid, n int) error {
		return exec.Command("prlimit", fmt.Sprintf("--pid=%d", pid), fmt.Sprintf("--nofile=%d:", n)).Run()
	}
	limited := map[int]int{}
	c.each(h, func(_ string, pid int) error {
		open, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", pid))
		var before syscall.Rlimit
		if err == nil {
			err = syscall.Getrlimit(syscall.RLIMIT_NOFILE, &before) // the node's are the same
		}
		if err == nil {
			limited[pid] = int(before.Cur)
			err = limit(pid, len(open)+2)
		}
		return gone(pid, err)
	})
	return func() {
		for pid, n := range limited {
			if err := gone(pid, limit(pid, n)); err != nil && !errors.Is(err, syscall.ESRCH) {
				c.t.Errorf("%v: %v", h, err)
			}
		}
	}
}

// gone is that a process is not there, if that explains an error.
func gone(pid int, err error) error {
	if err != nil && syscall.Kill(pid, 0) != nil {
		return syscall.ESRCH
	}
	return err
}

func (c *chaos) slowWay(h harm) func() {
	delay := time.Duration(50+c.rng.IntN(300)) * time.Millisecond
	for _, node := range h.nodes {
		c.detours[node].delay.Store(int64(delay))
	}
	return func() {
		for _, node := range h.nodes {
			c.detours[node].delay.Store(0)
		}
	}
}

func (c *chaos) disk(h harm, instead string) func() {
	var heal func()
	c.each(h, func(node string, _ int) error { heal = c.tamper(node, "fdatasync", instead); return nil })
	return heal
}

// fullDisk fills the disk of the node that has a small one.
func (c *chaos) fullDisk(harm) func() {
	c.made++
	path := filepath.Join(c.data, c.small, fmt.Sprint("filler-", c.made))
	f, err := os.Create(path)
	if err != nil {
		return nil // it is full already
	}
	defer f.Close()
	for step := int64(64 << 20); step >= 4096; step /= 2 {
		for err = nil; err == nil; {
			end, _ := f.Seek(0, 2)
			if err = syscall.Fallocate(int(f.Fd()), 0, end, step); err == nil {
				_, err = f.Seek(0, 2)
			}
		}
	}
	return func() {
		if err := os.Remove(path); err != nil {
			c.t.Error(err)
		}
	}
}

// littleMemory lets a node have little beside what it has. The system may kill it for that, or
// reads its program from the disk again and again: that must not last, whatever takes long here.
func (c *chaos) littleMemory(h harm) func() {
	c.each(h, func(_ string, pid int) error { return c.memory.take(pid) })
	free := sync.OnceFunc(c.memory.free)
	time.AfterFunc(h.lasts, free)
	return free
}

func (c *chaos) cut(h harm) func() {
	set := func(state string) {
		for _, node := range h.nodes {
			c.lan.ip("sw", "link", "set", node, state)
		}
	}
	set("down")
	return func() { set("up") }
}

// flapping cuts a node off each second.
func (c *chaos) flapping(h harm) func() {
	ctx, stop := context.WithCancel(c.t.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for ctx.Err() == nil {
			heal := c.cut(h)
			passes(ctx, 500*time.Millisecond)
			heal()
			passes(ctx, 500*time.Millisecond)
		}
	}()
	return func() { stop(); <-ended }
}

// deaf lets a node hear nothing from others, who hear it.
func (c *chaos) deaf(h harm) func() { return c.drops(h, `iifname "eth0" drop`) }

// deafToOne lets a node hear nothing from one other node.
func (c *chaos) deafToOne(h harm) func() {
	others := slices.DeleteFunc(c.names(), func(n string) bool { return n == h.nodes[0] })
	from := others[c.rng.IntN(len(others))]
	return c.drops(h, "ip saddr "+c.host(from)+" drop")
}

func (c *chaos) drops(h harm, rule string) func() {
	c.made++
	table := fmt.Sprint("inet chaos", c.made)
	c.lan.firewall(h.nodes[0], fmt.Sprintf("table %s { chain in {\ntype filter hook input priority 0; policy accept;\n%s\n}\n}\n", table, rule))
	return func() { c.lan.firewall(h.nodes[0], "delete table "+table+"\n") }
}
