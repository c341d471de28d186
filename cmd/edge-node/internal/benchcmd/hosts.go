package benchcmd

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/cmd/edge-node/internal/benchcmd/messenger"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/home"
)

const (
	defaultRemote = "ssh -o BatchMode=yes -o ServerAliveInterval=15 {host} edge-node"
	maxHosts      = 256
	// hostStartTimeout limits the login and the first sessions, and hostStopTimeout the exit.
	hostStartTimeout, hostStopTimeout = 2 * time.Minute, 10 * time.Second
	// maxHostLineBytes is far more than the histograms of a step need.
	maxHostLineBytes = 4 << 20
)

// hostPattern keeps a name from being read as a flag, or by a remote shell.
var hostPattern = regexp.MustCompile(`^\w[\w.@:-]*(=[\w.-]+)?$`)

// hostSpec is the first line of a load host's input. Each further line is a messenger.Request, and
// the host answers every line with a hostReply.
type hostSpec struct {
	Version string
	messengerTarget
	Config messenger.Config
}

type hostReply struct {
	messenger.Response
	Error string `json:"error,omitempty"`
}

func (o *messengerOptions) checkHosts() error {
	if len(o.Hosts) > maxHosts {
		return cli.Usagef("invalid --hosts: must have at most %d entries", maxHosts)
	}
	for _, h := range o.Hosts {
		if !hostPattern.MatchString(h) {
			return cli.Usagef("invalid --hosts entry %q: must be HOST or HOST=REGION, in letters, digits and ._-@:", h)
		}
	}
	if !strings.Contains(o.remote, "{host}") {
		return cli.Usagef("invalid --remote: must contain {host}")
	}
	return nil
}

// useHosts makes the run start its load generators through --remote.
func (a *app) useHosts(o *messengerOptions, target messengerTarget) {
	// A host gets no operator's key, and no other app's.
	mesh := target.Context
	target.Context = &home.Context{
		Name: mesh.Name, Nodes: mesh.Nodes, CA: mesh.CA, ServerName: mesh.ServerName,
		Keys: map[string]home.Key{target.App: mesh.Keys[target.App]},
	}
	var printing sync.Mutex
	printLine := func(line string) {
		printing.Lock()
		defer printing.Unlock()
		fmt.Fprintln(a.Stderr, line)
	}
	o.Progress = func(format string, args ...any) { printLine("bench: " + fmt.Sprintf(format, args...)) }
	o.StartHost = func(ctx context.Context, i int, cfg messenger.Config) (messenger.Host, error) {
		name, region, _ := strings.Cut(o.Hosts[i], "=")
		spec := hostSpec{cli.BuildInfo().Version, target, cfg}
		spec.Region = cmp.Or(region, spec.Region)
		command := slices.Concat(strings.Fields(strings.ReplaceAll(o.remote, "{host}", name)), []string{"bench", "host"})
		return startHost(ctx, command, spec, func(line string) { printLine("[" + name + "] " + line) })
	}
}

// A remoteHost is "bench host" on another machine. Everything goes through its standard input, so no
// command line or file there has the key.
type remoteHost struct {
	cmd     *exec.Cmd
	stop    context.CancelCauseFunc
	ctx     context.Context
	input   *json.Encoder
	replies *bufio.Scanner
	wait    func() error
}

func startHost(ctx context.Context, command []string, spec hostSpec, log func(line string)) (messenger.Host, error) {
	h := new(remoteHost)
	h.ctx, h.stop = context.WithCancelCause(ctx)
	h.cmd = exec.CommandContext(h.ctx, command[0], command[1:]...)
	stdin, inErr := h.cmd.StdinPipe()
	stdout, outErr := h.cmd.StdoutPipe()
	stderr, logWriter := io.Pipe()
	// The end of its input stops the remote process. A signal would reach only the local one.
	h.cmd.Stderr, h.cmd.WaitDelay = logWriter, hostStopTimeout
	h.cmd.Cancel = func() error { return stdin.Close() }
	if err := errors.Join(inErr, outErr, h.cmd.Start()); err != nil {
		h.stop(nil)
		return nil, err
	}
	var logging sync.WaitGroup
	logging.Go(func() {
		for lines := bufio.NewScanner(stderr); lines.Scan(); {
			log(lines.Text())
		}
		_, _ = io.Copy(io.Discard, stderr) // after a line that is too long
	})
	h.wait = sync.OnceValue(func() error {
		defer logging.Wait()
		defer logWriter.Close()
		return h.cmd.Wait()
	})
	h.input, h.replies = json.NewEncoder(stdin), scanLines(stdout)
	late := time.AfterFunc(hostStartTimeout, func() { h.stop(fmt.Errorf("not ready within %v", hostStartTimeout)) })
	defer late.Stop()
	if _, err := h.call(spec); err != nil {
		h.Close()
		return nil, err
	}
	return h, nil
}

func scanLines(r io.Reader) *bufio.Scanner {
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, maxHostLineBytes)
	return lines
}

// Do implements messenger.Host.
func (h *remoteHost) Do(req messenger.Request) (messenger.Response, error) { return h.call(req) }

func (h *remoteHost) call(line any) (messenger.Response, error) {
	var reply hostReply
	if h.input.Encode(line) != nil || !h.replies.Scan() {
		err := cmp.Or(context.Cause(h.ctx), h.replies.Err())
		if err == nil {
			err = fmt.Errorf("the command ended without a reply: %w", cmp.Or(h.wait(), io.EOF))
		}
		return reply.Response, err
	}
	// The output is not quoted, because a command that echoes its input would show the key.
	decoder := json.NewDecoder(strings.NewReader(h.replies.Text()))
	decoder.DisallowUnknownFields()
	if decoder.Decode(&reply) != nil {
		return reply.Response, errors.New("invalid reply: --remote must run edge-node, and a login must print nothing")
	}
	if reply.Error != "" {
		return reply.Response, errors.New(reply.Error)
	}
	return reply.Response, nil
}

// Close implements messenger.Host.
func (h *remoteHost) Close() {
	h.stop(nil)
	_ = h.wait() // a failure was reported by call
}

func (a *app) hostCommand() *cobra.Command {
	return &cobra.Command{
		Use: "host", Short: `Generate load for "bench messenger --hosts"`, Hidden: true, Args: cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return a.serveHost(cmd.Context()) },
	}
}

// serveHost runs the requests on standard input. It stops when that ends, even within a step.
func (a *app) serveHost(ctx context.Context) error {
	input, spec := scanLines(a.Stdin), hostSpec{}
	if !input.Scan() || json.Unmarshal(input.Bytes(), &spec) != nil || spec.Context == nil {
		return cli.Usagef(`invalid input: use "edge-node bench messenger --hosts"`)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	requests := make(chan messenger.Request)
	go func() {
		defer cancel()
		for input.Scan() {
			var req messenger.Request
			_ = json.Unmarshal(input.Bytes(), &req) // Do refuses a request without a step
			select {
			case requests <- req:
			case <-ctx.Done():
			}
		}
	}()
	if err := a.configureHost(&spec); err != nil {
		return a.reply(messenger.Response{}, err)
	}
	host := messenger.NewHost(ctx, spec.Config)
	defer host.Close()
	err := a.reply(messenger.Response{}, nil)
	for err == nil {
		select {
		case req := <-requests:
			err = a.reply(host.Do(req))
		case <-ctx.Done():
			return nil
		}
	}
	return err
}

func (a *app) configureHost(spec *hostSpec) error {
	if own := cli.BuildInfo().Version; own != spec.Version {
		return fmt.Errorf("it runs version %s: must be %s, as on this machine", own, spec.Version)
	}
	addrs, err := spec.Context.AllAddrs(spec.Region, 0)
	if err != nil {
		return err
	}
	a.Transport, spec.Config.NodeAddr = spec.Transport, addrs[0]
	return a.configureMessenger(&spec.Config, spec.messengerTarget)
}

func (a *app) reply(res messenger.Response, failure error) error {
	r := hostReply{Response: res}
	if failure != nil {
		r.Error = failure.Error()
	}
	return a.PrintJSON(r)
}
