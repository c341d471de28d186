package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"time"
)

const (
	// maxLine limits a line from an adapter, and maxItems the items of one request.
	maxLine  = 4 << 20
	maxItems = 10_000
)

// An adapter is a running adapter process.
type adapter struct {
	cmd *exec.Cmd
	// alive ends with the reason why the adapter is unusable.
	alive context.Context
	fail  context.CancelCauseFunc

	writing sync.Mutex
	stdin   io.WriteCloser

	mu    sync.Mutex
	calls []*call // by ID, from 1
}

// A call is one request and what the adapter has written for it.
type call struct {
	suffix string
	logf   func(string, ...any)
	done   chan struct{}
	result any
	err    error

	mu    sync.Mutex
	items []object
	// heard and taken are the positions in items after the last event and the last other item that steps have used.
	heard, taken int
}

// sdkError is an error that an adapter has reported.
type sdkError struct{ fields object }

func (e *sdkError) Error() string { return "the SDK failed with " + encode(e.fields) }

func startAdapter(command []string, ca string) (*adapter, error) {
	a := &adapter{cmd: exec.Command(command[0], command[1:]...)}
	a.cmd.Env, a.cmd.Stderr = append(os.Environ(), "NODE_EXTRA_CA_CERTS="+ca), os.Stderr
	stdout, err := a.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if a.stdin, err = a.cmd.StdinPipe(); err != nil {
		return nil, err
	}
	if err := a.cmd.Start(); err != nil {
		return nil, fmt.Errorf("cannot start the adapter: %w", err)
	}
	a.alive, a.fail = context.WithCancelCause(context.Background())
	go func() { a.fail(a.read(stdout)) }()
	return a, nil
}

func (a *adapter) read(stdout io.Reader) error {
	lines := bufio.NewScanner(stdout)
	lines.Buffer(nil, maxLine)
	for lines.Scan() {
		if err := a.receive(lines.Text()); err != nil {
			return fmt.Errorf("the adapter wrote %.300q: %w", lines.Text(), err)
		}
	}
	return errors.Join(errors.New("the adapter has exited"), lines.Err())
}

func (a *adapter) receive(line string) error {
	var header struct{ ID int }
	if err := json.Unmarshal([]byte(line), &header); err != nil {
		return err
	}
	a.mu.Lock()
	calls := a.calls
	a.mu.Unlock()
	if header.ID < 1 || header.ID > len(calls) {
		return errors.New("no request has this id")
	}
	c := calls[header.ID-1]
	c.logf("< %s", line)
	var reply struct {
		Item, Error object
		Result      any
	}
	if err := json.Unmarshal([]byte(strings.ReplaceAll(line, c.suffix, "")), &reply); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case len(c.items) >= maxItems:
		return fmt.Errorf("a request has more than %d items", maxItems)
	case reply.Item != nil:
		c.items = append(c.items, reply.Item)
		return nil
	case c.finished():
		return errors.New("the request already has its result")
	case reply.Error != nil:
		c.err = &sdkError{reply.Error}
	}
	c.result = reply.Result
	close(c.done)
	return nil
}

// start sends a request. The suffix is removed from everything that the adapter writes for it.
func (a *adapter) start(request object, suffix string, logf func(string, ...any)) (*call, error) {
	c := &call{suffix: suffix, logf: logf, done: make(chan struct{})}
	a.mu.Lock()
	a.calls = append(a.calls, c)
	request["id"] = len(a.calls)
	a.mu.Unlock()
	line := encode(request)
	logf("> %s", line)
	a.writing.Lock()
	defer a.writing.Unlock()
	_, err := io.WriteString(a.stdin, line+"\n")
	return c, err
}

// stop ends the adapter's input, and kills it if it does not exit.
func (a *adapter) stop() {
	_ = a.stdin.Close()
	defer time.AfterFunc(stopTimeout, func() { _ = a.cmd.Process.Kill() }).Stop()
	_ = a.cmd.Wait()
}

// crash kills the adapter, and waits until no process holds its output open.
func (a *adapter) crash(ctx context.Context) error {
	if err := a.cmd.Process.Kill(); err != nil {
		return err
	}
	select {
	case <-a.alive.Done():
		a.stop()
		return nil
	case <-ctx.Done():
		return errors.New("a child of the adapter's command is still running: a wrapper script must use exec")
	}
}

func (c *call) finished() bool {
	select {
	case <-c.done:
		return true
	default:
		return false
	}
}

func (c *call) wait(ctx context.Context) (any, error) {
	select {
	case <-c.done:
		return c.result, c.err
	case <-ctx.Done():
		return nil, fmt.Errorf("no result: %w", context.Cause(ctx))
	}
}

// next waits for the first item from a position on that is wanted, and moves the position past it.
func (c *call) next(ctx context.Context, position *int, wanted func(object) bool) (found object, err error) {
	err = until(ctx, "no such item", func() bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		for found == nil && *position < len(c.items) {
			if item := c.items[*position]; wanted(item) {
				found = item
			}
			*position++
		}
		return found != nil
	})
	return found, err
}

// checkOrder fails unless the events among the items have consecutive seqs.
func (c *call) checkOrder() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	last := 0.0
	for _, item := range c.items {
		event, ok := item["event"].(object)
		if !ok {
			continue
		}
		seq, _ := event["seq"].(float64)
		if last != 0 && seq != last+1 {
			return fmt.Errorf("event %v came after event %v", seq, last)
		}
		last = seq
	}
	return nil
}
