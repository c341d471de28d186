package nodecmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"syscall"

	"github.com/KimMachineGun/automemlimit/memlimit"
	"github.com/spf13/cobra"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/trace"
	"github.com/starling-im/starling/internal/shellcmd"
	"github.com/starling-im/starling/mesh"
)

func (a *app) runCommand() *cobra.Command {
	var path string
	var join joinOptions
	cmd := &cobra.Command{
		Use: "run", Short: "Run a node", GroupID: cli.GroupNodes,
		Long: `Run a node until it is interrupted or a fatal error occurs.

Settings come from flags, environment variables and a YAML file, in that order of
precedence; see docs/reference/config.md. Without --config, the node uses node.yaml in
its data folder.

If the data folder is empty, pass a join token to join a cluster, or --init to create a
cluster. Later starts ignore these options. With --public-address, a new node listens on
that port of all interfaces, unless you set --listen.

The node uses one port number. UDP carries client, node and gossip traffic. TCP serves
/healthz and /metrics over HTTPS, and carries node links if UDP is blocked.

The node logs to standard error, at level info by default. It supports systemd readiness
and watchdog notifications. SIGHUP reloads its certificates and keys, but no settings.`,
		Example: `  edge-node run --config node.yaml
  edge-node run --data ./fra-1
  edge-node run --data ./iad-1 --listen 10.0.0.2:7400 --token-file token
  edge-node run --token-file token --public-address sin-1.chat.example.com:443
  STARLING_DATA=/var/lib/starling edge-node run --config /etc/starling/node.yaml`,
		Args: cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.run(cmd, path, join)
		},
	}
	cmd.Flags().StringVar(&path, "config", "", "YAML configuration file")
	cli.Must(cmd.MarkFlagFilename("config", "yaml", "yml"))
	cmd.Flags().Bool(PrintMailFlag, false, "print the mails of apps without a relay; dev passes it to its child processes")
	cli.Must(cmd.Flags().MarkHidden(PrintMailFlag))
	settingFlags(cmd.Flags())
	join.flags(cmd.Flags())
	cli.Must(cmd.MarkFlagFilename("token-file"))
	completeSettings(cmd)
	return cmd
}

// run runs the node that the flags of cmd select.
func (a *app) run(cmd *cobra.Command, path string, join joinOptions) error {
	hangups, stop := catchHangups()
	defer stop()
	l, err := a.resolveConfig(cmd, path, join)
	if err != nil {
		return err
	}
	if Occupied(l.Config.Data) {
		return errOccupied(l.Config.Data)
	}
	if _, err := os.Stat(filepath.Join(l.Config.Data, starling.LeftFile)); err == nil {
		return fmt.Errorf("the node in %s has permanently left its cluster: delete the folder and join again with a new token", l.Config.Data)
	}
	a.LogLevel = l.Config.LogLevel
	if _, err := a.Level(); err != nil {
		return err
	}
	if err := l.Config.Check(); err != nil {
		return err
	}
	bound, err := Listen(l.Config.Listen)
	if err != nil {
		return err
	}
	log := a.Logger()
	log.Info(fmt.Sprintf("node %s in %s listens on %s, data in %s", l.Config.Node, l.Config.Region, bound.Addr(), l.Config.Data))
	for _, doubt := range configWarnings(l.Config) {
		log.Warn(doubt)
	}
	if doubt := listenWarning(path, l.Config); doubt != "" {
		log.Warn(doubt)
	}
	var mails io.Writer
	if prints, _ := cmd.Flags().GetBool(PrintMailFlag); prints {
		mails = a.Stderr
	}
	err = runNode(cmd.Context(), l.Config, bound, log, runOptions{hangups: hangups, mails: mails, alone: ownsProcess})
	if errors.Is(err, mesh.ErrSameNode) {
		return &RefusedError{err}
	}
	return err
}

// resolveConfig returns the configuration of the node to run. It first creates or joins a
// cluster if the flags ask for that and the folder is empty.
func (a *app) resolveConfig(cmd *cobra.Command, path string, join joinOptions) (*loaded, error) {
	l, err := loadConfig(path, os.Environ(), cmd.Flags())
	if err != nil || path != "" {
		return l, err
	}
	if err := join.readInitVariables(cmd.Flags()); err != nil {
		return nil, err
	}
	if configFileIn(l.Config.Data) == "" {
		if err := join.initOnlyOnce(l.Config.Data); err != nil {
			return nil, err
		}
		if err := join.usePublicAddress(l); err != nil {
			return nil, err
		}
		join.advertise = canonicalAddr(join.advertise)
		switch {
		case len(join.init) > 0 && join.join != "":
			err = cli.Usagef("cannot use --init with --join: a node either creates a cluster or joins one")
		case len(join.init) > 0:
			err = join.initFirstNode(l)
		case join.requested():
			err = a.enroll(cmd.Context(), join, l.Config)
		}
		if err != nil {
			return nil, err
		}
	}
	own := configFileIn(l.Config.Data)
	if own == "" && l.Config.Node == "" {
		return nil, errNoNode(l.Config.Data)
	}
	if err := join.writeInitMarker(); err != nil {
		return nil, err
	}
	return loadConfig(own, os.Environ(), cmd.Flags())
}

// errNoNode explains how to initialize a data folder.
func errNoNode(dir string) error {
	return fmt.Errorf(`no node found in folder %s: create a cluster with "%s", join one with --token-file, or pass a configuration file with --config`,
		dir, shellcmd.Format("%s cluster init %s", cli.ProgramName(), dir))
}

// Sockets are a node's UDP and TCP sockets, which share one port.
type Sockets struct {
	UDP net.PacketConn
	TCP net.Listener
}

func (s Sockets) Addr() string { return s.UDP.LocalAddr().String() }

func (s Sockets) Close() {
	_ = s.UDP.Close()
	_ = s.TCP.Close()
}

// Port 0 selects a port in this range. It is below the ephemeral ports, so no outgoing
// connection takes the port while a node restarts. anyPortTries limits the search.
const anyPortFirst, anyPorts, anyPortTries = 12_000, 18_000, 20

// Listen opens both sockets. Port 0 selects a port that is free for both.
func Listen(addr string) (Sockets, error) {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return Sockets{}, err
	}
	if port != "0" {
		return listenAt(addr)
	}
	for try := 1; ; try++ {
		s, err := listenAt(net.JoinHostPort(host, strconv.Itoa(anyPortFirst+rand.IntN(anyPorts))))
		if err == nil || try == anyPortTries {
			return s, err
		}
	}
}

// ListenReserved is Listen with port 0, for a port that a child process will open again. Until the
// reservation is closed, no other call of ListenReserved picks that port, even while the port is free.
// The ports are even, and the reservation is a socket on the next port.
func ListenReserved(host string) (_ Sockets, reservation io.Closer, err error) {
	for range anyPortTries {
		port := anyPortFirst + 2*rand.IntN(anyPorts/2)
		reservation, err = net.ListenPacket("udp", net.JoinHostPort(host, strconv.Itoa(port+1)))
		if err != nil {
			continue
		}
		var s Sockets
		s, err = listenAt(net.JoinHostPort(host, strconv.Itoa(port)))
		if err == nil {
			return s, reservation, nil
		}
		_ = reservation.Close()
	}
	return Sockets{}, nil, err
}

func listenAt(addr string) (Sockets, error) {
	udp, err := net.ListenPacket("udp", addr)
	if err != nil {
		return Sockets{}, inUse(addr, err)
	}
	tcp, err := net.Listen("tcp", addr)
	if err != nil {
		_ = udp.Close()
		return Sockets{}, inUse(addr, err)
	}
	return Sockets{udp, tcp}, nil
}

// listenPlain opens the port of listen_http. It returns nil if addr is empty.
func listenPlain(addr string) (net.Listener, error) {
	if addr == "" {
		return nil, nil
	}
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, fmt.Errorf("listen_http: %w", inUse(addr, err))
	}
	return l, nil
}

func inUse(addr string, err error) error {
	if errors.Is(err, syscall.EADDRINUSE) {
		return fmt.Errorf("port in use: another program is listening on %s; choose another port (%w)", addr, err)
	}
	return fmt.Errorf("cannot listen on %s: %w", addr, err)
}

// RunNode runs a node on its sockets until ctx ends or the node fails.
func RunNode(ctx context.Context, cfg starling.Config, bound Sockets, log *slog.Logger) error {
	return runNode(ctx, cfg, bound, log, runOptions{})
}

// PrintMailFlag makes the command run do what RunDevNode does.
const PrintMailFlag = "print-mail"

// RunDevNode is like RunNode, and prints the mails of apps without a relay.
func RunDevNode(ctx context.Context, cfg starling.Config, bound Sockets, log *slog.Logger, mails io.Writer) error {
	return runNode(ctx, cfg, bound, log, runOptions{mails: mails})
}

type runOptions struct {
	hangups <-chan os.Signal
	mails   io.Writer
	alone   bool // the process does nothing but run this node
}

func runNode(ctx context.Context, cfg starling.Config, bound Sockets, log *slog.Logger, o runOptions) error {
	admin, err := ListenAdmin(cfg.Data)
	if err != nil { // for example, the path is too long for a socket
		log.Warn("cannot open the admin socket; commands cannot reach this node with --data", "err", err)
	}
	dial, err := cli.DialTCP(cfg.Proxy)
	if err != nil {
		return err
	}
	collector, warnings := trace.CollectorOf(cfg.Traces, os.Getenv)
	for _, warning := range warnings {
		log.Warn(warning)
	}
	setGCPercent()
	available := limitMemory(log, memlimit.FromCgroup, memlimit.FromSystem)
	exit := newForcedExit()
	env := starling.Env{
		Conn: bound.UDP, HTTP: bound.TCP, DialTCP: dial, Admin: admin, Log: log, Version: cli.BuildInfo().Version,
		Files: openFileLimit(), Usage: processUsage, PrintMail: o.mails,
		Broken:         exit.diskFailed,
		FunctionWorker: functionWorker,
		Memory:         available,
		Short:          heapAbove(available, lowMemoryPercent),
		NearlyShort:    heapAbove(available, nearlyLowMemoryPercent),
	}
	if collector != nil {
		env.Traces = collector.Take
	}
	var n *starling.Node
	if env.PlainHTTP, err = listenPlain(cfg.ListenHTTP); err == nil {
		n, err = starling.New(cfg, env)
	}
	if err != nil {
		bound.Close()
		for _, l := range []net.Listener{admin, env.PlainHTTP} {
			if l != nil {
				_ = l.Close()
			}
		}
		return err
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	pacer := new(gcPacer)
	go pacer.run(ctx, n.Stats)
	go releaseIdleMemory(ctx, pacer.busy.Load)
	if o.alone {
		go governRuntime(ctx, func() bool { return n.Stats().Ready })
	}
	go reloadOn(ctx, o.hangups, n, log)
	go notify(ctx, n, log)
	return exit.wait(func() error { return n.Run(ctx) })
}

// ListenAdmin opens the admin socket for local commands. It replaces a stale socket.
func ListenAdmin(dir string) (net.Listener, error) {
	if Occupied(dir) {
		return nil, errOccupied(dir)
	}
	path := filepath.Join(dir, starling.AdminSocket)
	_ = os.Remove(path)
	l, err := net.Listen("unix", path)
	if err != nil {
		return nil, err
	}
	if err := os.Chmod(path, 0o600); err != nil {
		_ = l.Close()
		return nil, err
	}
	return l, nil
}

// Occupied reports whether a node is already running on a data folder.
func Occupied(dir string) bool {
	c, err := net.Dial("unix", filepath.Join(dir, starling.AdminSocket))
	if err != nil {
		return false
	}
	_ = c.Close()
	return true
}

func errOccupied(dir string) error {
	return fmt.Errorf("a node is already running in folder %s: stop that node, or use another data folder", dir)
}
