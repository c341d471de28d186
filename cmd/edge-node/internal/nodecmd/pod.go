package nodecmd

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/kube"
	"github.com/starling-im/starling/geo"
)

// pod describes this process as a member of a Kubernetes StatefulSet.
type pod struct {
	name    string // set-0
	set     string
	ordinal int
	api     *kube.API
	data    string // the node's data folder
	log     *slog.Logger
	podOptions
}

// podOptions are the flags of the pod commands.
type podOptions struct {
	secret, service, region, cluster string
	joinSecret                       string
	otherRegions, addresses          []string
	callAddresses                    []string
	noApp                            bool
	port                             int
}

const (
	// podPollInterval is the interval at which a pod polls the Kubernetes API.
	podPollInterval = 2 * time.Second
	// contactPods is how many pods are tried by name, to join through or to back up from.
	contactPods = 3
	// maxJoinAttempts is how often a pod tries to join before it exits with the error.
	maxJoinAttempts = 2 * contactPods
)

func (a *app) podCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "pod", Short: "Run a node in a Kubernetes pod", GroupID: cli.GroupNodes,
		Long: `Run a node in a StatefulSet pod. The Helm chart in deploy/kubernetes uses these
commands.

The first pod creates the cluster and stores a join token in a Secret, which the other
pods use to join. On scale-down, a pod moves its replicas to other nodes before it
stops.`,
		Example: "  edge-node pod run --region fra --service starling-nodes --data /data/node\n  edge-node pod stop --data /data/node",
		Args:    cli.NoSubcommand,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(a.podRunCommand(), a.podStopCommand())
	return cmd
}

func (a *app) podRunCommand() *cobra.Command {
	var o podOptions
	cmd := &cobra.Command{
		Use: "run", Short: "Run this pod's node",
		Long: `Run the node of the pod named in $POD_NAME.

If the data folder is empty, the node joins the cluster with the token in the Secret. If
the Secret does not exist, pod 0 creates the cluster, or joins one with --join-secret,
while the other pods wait. Use environment variables for the settings of "edge-node run".

The pod keeps an operator's context in the Secret, for backups. It also restores the
ports that its Services list in the annotation starling.im/ports.`,
		Example: "  edge-node pod run --region fra --service starling-nodes --secret starling-cluster --data /data/node",
		Args:    cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			p, err := a.newPod(o)
			if err != nil {
				return err
			}
			if a.Data == "" {
				return cli.Usagef("missing --data: specify a folder on the pod's volume")
			}
			return a.runPod(cmd.Context(), p)
		},
	}
	f := cmd.Flags()
	f.StringVar(&o.region, "region", "", "region of the nodes")
	f.StringVar(&o.cluster, "cluster", "starling", "cluster name, used if this pod creates the cluster")
	f.StringVar(&o.service, "service", "", "headless Service that gives each pod a DNS name")
	f.StringVar(&o.secret, "secret", "starling-cluster", "name of the Secret that stores the join token")
	f.IntVar(&o.port, "port", 7400, "UDP and TCP port of the node")
	f.StringVar(&o.joinSecret, "join-secret", "", `Secret whose key "token" lets pod 0 join an existing cluster`)
	f.StringSliceVar(&o.otherRegions, "other-regions", nil, "further regions, used if this pod creates the cluster")
	f.StringSliceVar(&o.addresses, "addresses", nil, "public host:port of each pod, starting with pod 0 (default: the DNS names of --service)")
	f.StringSliceVar(&o.callAddresses, "call-addresses", nil, "host:port at which calls reach each pod, starting with pod 0 (default: $STARLING_CALL_ADDRESS, or else --addresses)")
	f.BoolVar(&o.noApp, "no-app", false, "do not create the app demo if this pod creates the cluster")
	return cmd
}

// runPod runs the pod's node, and the work that keeps its Kubernetes objects current.
func (a *app) runPod(ctx context.Context, p *pod) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	go p.maintainServices(ctx)
	go func() {
		p.maintainSecret(ctx, a.newJoinToken)
		p.maintainContext(ctx, a.LoadContext)
	}()
	for attempt := 0; ; attempt++ {
		args, err := p.runArguments(ctx, attempt)
		if err != nil {
			return err
		}
		run := a.runCommand()
		run.SetContext(ctx)
		if err := run.ParseFlags(args); err != nil {
			return err
		}
		err = run.RunE(run, nil)
		if err == nil || !slices.Contains(args, "--token") || configFileIn(p.data) != "" {
			return err
		}
		if attempt+1 == maxJoinAttempts || ctx.Err() != nil {
			return fmt.Errorf("%w; if the cluster and all its volumes were deleted, also delete the Secret %s", err, p.secret)
		}
		p.log.Warn("cannot join yet; retrying", "err", err)
		if err := waitToRetry(ctx); err != nil {
			return err
		}
	}
}

func (a *app) newPod(o podOptions) (*pod, error) {
	name := os.Getenv("POD_NAME")
	dash := strings.LastIndexByte(name, '-')
	ordinal, err := strconv.Atoi(name[dash+1:])
	if err != nil || dash < 1 {
		return nil, cli.Usagef("invalid $POD_NAME %q: must be the name of a StatefulSet pod, such as starling-0", name)
	}
	api, err := kube.Here()
	return &pod{name: name, set: name[:dash], ordinal: ordinal, api: api, data: a.Data, log: a.Logger(), podOptions: o}, err
}

// addr returns the stable DNS address of a pod, or of any pod if the name is empty.
func (p *pod) addr(pod string) string {
	return net.JoinHostPort(pod+p.service+"."+p.api.Namespace()+".svc", strconv.Itoa(p.port))
}

// podAddr returns the DNS address of the pod with an ordinal.
func (p *pod) podAddr(ordinal int) string { return p.addr(fmt.Sprintf("%s-%d.", p.set, ordinal)) }

// advertised returns the address at which other nodes reach this pod.
func (p *pod) advertised() (string, error) {
	if len(p.addresses) == 0 {
		return p.podAddr(p.ordinal), nil
	}
	return p.ownAddress("--addresses", p.addresses)
}

// callAddress returns the pod's call_address, or "" to leave it to the environment.
func (p *pod) callAddress() (string, error) {
	if len(p.callAddresses) > 0 {
		return p.ownAddress("--call-addresses", p.callAddresses)
	}
	if _, set := os.LookupEnv(EnvPrefix + "CALL_ADDRESS"); set || len(p.addresses) == 0 {
		return "", nil
	}
	return p.advertised()
}

// ownAddress returns this pod's entry in the list of a flag.
func (p *pod) ownAddress(flag string, addresses []string) (string, error) {
	switch {
	case p.ordinal >= len(addresses):
		return "", cli.Usagef("%s has no address for pod %d", flag, p.ordinal)
	case !cli.IsAddr(addresses[p.ordinal]):
		return "", cli.Usagef("invalid address %q in %s: must be host:port", addresses[p.ordinal], flag)
	}
	return addresses[p.ordinal], nil
}

// runArguments returns the arguments of "edge-node run" for this pod. A pod with a node needs no API
// server. attempt counts the failures to join.
func (p *pod) runArguments(ctx context.Context, attempt int) ([]string, error) {
	if _, err := os.Stat(filepath.Join(p.data, starling.LeftFile)); err == nil {
		if err := os.RemoveAll(p.data); err != nil {
			return nil, err
		}
	}
	addr, err := p.advertised()
	if err != nil {
		return nil, err
	}
	calls, err := p.callAddress()
	if err != nil {
		return nil, err
	}
	args := []string{"--data", p.data, "--listen", net.JoinHostPort("0.0.0.0", strconv.Itoa(p.port))}
	if calls != "" {
		args = append(args, "--call-address", calls)
	}
	args = append(args, "--advertise", addr)
	if configFileIn(p.data) != "" {
		return args, setOwnAddr(p.data, addr)
	}
	for logged := false; ; logged = true {
		first, err := p.firstStartArguments(ctx, attempt)
		if !errors.Is(err, kube.ErrNotFound) {
			return append(args, first...), err
		}
		if !logged {
			p.log.Info("waiting for a join token", "reason", err)
		}
		if err := waitToRetry(ctx); err != nil {
			return nil, err
		}
	}
}

// firstStartArguments returns the arguments that create this pod's node, or kube.ErrNotFound if the
// pod must wait for a Secret.
func (p *pod) firstStartArguments(ctx context.Context, attempt int) ([]string, error) {
	known, err := p.api.Secret(ctx, p.secret)
	switch {
	case err == nil:
		// The token's own address also resolves to pods that have no node, such as this one.
		other := attempt % (contactPods - 1)
		if other >= p.ordinal {
			other++
		}
		return []string{"--token", string(known[podToken]), "--join", p.podAddr(other)}, nil
	case !errors.Is(err, kube.ErrNotFound) || p.ordinal > 0:
		return nil, fmt.Errorf("the Secret %s: %w", p.secret, err)
	case p.joinSecret != "":
		return p.joinArguments(ctx)
	case p.region == "":
		return nil, cli.Usagef("missing --region: a new cluster needs a region name")
	}
	args := []string{"--init", strings.Join(append([]string{p.region}, p.otherRegions...), ","), "--cluster", p.cluster}
	if os.Getenv(EnvPrefix+"SURVIVE") == "" {
		args = append(args, "--survive", string(geo.SurviveNode))
	}
	if p.noApp {
		args = append(args, "--no-app")
	}
	return args, nil
}

// joinArguments returns the arguments with which pod 0 joins the cluster of another release.
func (p *pod) joinArguments(ctx context.Context) ([]string, error) {
	supplied, err := p.api.Secret(ctx, p.joinSecret)
	token := strings.TrimSpace(string(supplied[podToken]))
	switch {
	case err != nil:
		return nil, fmt.Errorf("the Secret %s: %w", p.joinSecret, err)
	case token == "":
		return nil, fmt.Errorf("the Secret %s has no key %q", p.joinSecret, podToken)
	}
	return []string{"--token", token, "--region", p.region}, nil
}

// waitToRetry waits before the next attempt.
func waitToRetry(ctx context.Context) error {
	select {
	case <-time.After(podPollInterval):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
