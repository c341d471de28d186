package nodecmd

import (
	"context"
	"crypto/rand"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/api/admin"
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
	podOptions
}

// podOptions are the flags of the pod commands.
type podOptions struct {
	secret, service, region, cluster string
	port                             int
}

const (
	// podToken is the key of the join token in the cluster's Secret. podTokenLife is the token's
	// lifetime, which equals that of a regional CA.
	podToken     = "token"
	podTokenLife = 5 * 365 * 24 * time.Hour
	// podPollInterval is the polling interval while a pod waits for other pods.
	podPollInterval = 2 * time.Second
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
the Secret does not exist, pod 0 creates the cluster while the other pods wait. Use
environment variables for the settings of "edge-node run".`,
		Example: "  edge-node pod run --region fra --service starling-nodes --secret starling-cluster --data /data/node",
		Args:    cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			p, err := newPod(o)
			if err != nil {
				return err
			}
			if a.Data == "" {
				return cli.Usagef("missing --data: specify a folder on the pod's volume")
			}
			args, founds, err := a.runArguments(cmd.Context(), p)
			if err != nil {
				return err
			}
			ctx, stop := context.WithCancel(cmd.Context())
			defer stop()
			if founds {
				go a.publishJoinToken(ctx, p)
			}
			run := a.runCommand()
			run.SetContext(ctx)
			if err := run.ParseFlags(args); err != nil {
				return err
			}
			return run.RunE(run, nil)
		},
	}
	f := cmd.Flags()
	f.StringVar(&o.region, "region", "", "region of the nodes")
	f.StringVar(&o.cluster, "cluster", "starling", "cluster name, used if this pod creates the cluster")
	f.StringVar(&o.service, "service", "", "headless Service that gives each pod a DNS name")
	f.StringVar(&o.secret, "secret", "starling-cluster", "name of the Secret that stores the join token")
	f.IntVar(&o.port, "port", 7400, "UDP and TCP port of the node")
	return cmd
}

func (a *app) podStopCommand() *cobra.Command {
	return &cobra.Command{
		Use: "stop", Short: "Drain or remove this pod's node",
		Long: `Take this pod's node out of service before Kubernetes stops the pod. If the StatefulSet
is scaling down, the node leaves the cluster permanently. Otherwise, the node is
drained.`,
		Example: "  edge-node pod stop --data /data/node",
		Args:    cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			p, err := newPod(podOptions{})
			if err != nil {
				return err
			}
			replicas, err := p.api.Replicas(cmd.Context(), p.set)
			if err != nil && !errors.Is(err, kube.ErrNotFound) { // then all of it goes
				return err
			}
			node, known := a.targetNode(nil)
			if known != nil {
				return known
			}
			d := departure{node: node, query: admin.Drain.Query(admin.DrainArgs{Node: node, Force: true}), within: departTimeout}
			if err == nil && p.ordinal >= replicas {
				d.query = admin.Leave.Query(admin.LeaveArgs{ID: rand.Text(), Node: node})
			}
			return a.depart(cmd.Context(), d)
		},
	}
}

func newPod(o podOptions) (*pod, error) {
	name := os.Getenv("POD_NAME")
	dash := strings.LastIndexByte(name, '-')
	ordinal, err := strconv.Atoi(name[dash+1:])
	if err != nil || dash < 1 {
		return nil, cli.Usagef("invalid $POD_NAME %q: must be the name of a StatefulSet pod, such as starling-0", name)
	}
	api, err := kube.Here()
	return &pod{name: name, set: name[:dash], ordinal: ordinal, api: api, podOptions: o}, err
}

// addr returns the stable DNS address of a pod, or of any pod if the name is empty.
func (p *pod) addr(pod string) string {
	return net.JoinHostPort(pod+p.service+"."+p.api.Namespace()+".svc", strconv.Itoa(p.port))
}

// runArguments returns the arguments of "edge-node run" for this pod. The result founds reports
// that this pod creates the cluster, or created it and may not have published that yet.
func (a *app) runArguments(ctx context.Context, p *pod) (args []string, founds bool, err error) {
	if _, err := os.Stat(filepath.Join(a.Data, starling.LeftFile)); err == nil {
		if err := os.RemoveAll(a.Data); err != nil {
			return nil, false, err
		}
	}
	args = []string{"--data", a.Data, "--listen", net.JoinHostPort("0.0.0.0", strconv.Itoa(p.port)), "--advertise", p.addr(p.name + ".")}
	for told := false; ; told = true {
		known, err := p.api.Secret(ctx, p.secret)
		missing := errors.Is(err, kube.ErrNotFound)
		switch {
		case configFileIn(a.Data) != "":
			return args, missing && p.ordinal == 0, nil
		case err == nil:
			return append(args, "--token", string(known[podToken])), false, nil
		case !missing:
			return nil, false, err
		case p.ordinal == 0 && p.region == "":
			return nil, false, cli.Usagef("missing --region: a new cluster needs a region name")
		case p.ordinal == 0:
			return append(args, "--init", p.region, "--cluster", p.cluster, "--survive", string(geo.SurviveNode)), true, nil
		case !told:
			a.Logger().Info("waiting for pod 0 to create the cluster", "secret", p.secret)
		}
		if err := waitToRetry(ctx); err != nil {
			return nil, false, err
		}
	}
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

// publishJoinToken stores a join token for later pods, and the root CA, in Secrets.
func (a *app) publishJoinToken(ctx context.Context, p *pod) {
	var token admin.TokenInfo // created once, even if writing the Secret is retried
	for log := a.Logger(); ; {
		var err error
		if token.Token == "" {
			token, err = cli.CallOp(ctx, a.App, admin.CreateJoinToken, admin.CreateJoinTokenArgs{
				ID: rand.Text(), Region: p.region, Seconds: int64(podTokenLife.Seconds()), Signer: true, Many: true,
			})
		}
		if err == nil {
			err = a.createSecrets(ctx, p, token.Token)
		}
		if err == nil {
			log.Info("join token published; other pods can join", "secret", p.secret)
			return
		}
		log.Warn("cannot publish the join token yet; retrying", "err", err)
		if waitToRetry(ctx) != nil {
			return
		}
	}
}

// createSecrets creates the Secrets and removes the root CA from the volume. It is safe to retry.
func (a *app) createSecrets(ctx context.Context, p *pod, token string) error {
	offline := filepath.Join(a.Data, OfflineFolder)
	root := map[string][]byte{}
	entries, err := os.ReadDir(offline)
	for _, e := range entries {
		text, failed := os.ReadFile(filepath.Join(offline, e.Name()))
		root[e.Name()], err = text, errors.Join(err, failed)
	}
	if err != nil {
		return err
	}
	for _, s := range []struct {
		name string
		data map[string][]byte
	}{{p.secret + "-root", root}, {p.secret, map[string][]byte{podToken: []byte(invitation(token, p.addr("")))}}} {
		if err := p.api.CreateSecret(ctx, s.name, s.data); err != nil && !errors.Is(err, kube.ErrExists) {
			return err
		}
	}
	return os.RemoveAll(offline)
}
