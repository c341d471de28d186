package nodecmd

import (
	"github.com/spf13/cobra"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/home"
)

func (a *app) contextCommand() *cobra.Command {
	var addrs []string
	cmd := &cobra.Command{
		Use: "context", Short: "Print how to reach a mesh, for commands on another machine", GroupID: cli.GroupMesh,
		Long: `Print the context of a mesh: where its nodes are, whom to trust there, and the keys by which
commands make tokens, also those of operators. Keep it as you keep a key. Another machine
takes it as a file by --context. With --addr it names these addresses instead of those by
which nodes find each other, as where a balancer is in front of them.`,
		Example: "  edge-node context --data ./fra-1 > mesh.json\n  kubectl exec starling-0 -- /edge-node context --data /data/node --addr chat.example.org:443 > mesh.json\n  edge-node chat lobby --as alice --context mesh.json",
		Args:    cli.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			mesh, err := a.LoadContext()
			if err != nil {
				return err
			}
			region := mesh.Nodes[0].Region
			for i, addr := range addrs {
				if !cli.IsAddr(addr) {
					return cli.Usagef("--addr is %q, not host:port", addr)
				}
				if i == 0 {
					mesh.Nodes = nil
				}
				mesh.Nodes = append(mesh.Nodes, home.Node{ID: addr, Region: region, Addr: addr})
			}
			return a.PrintJSON(mesh)
		},
	}
	cmd.Flags().StringSliceVar(&addrs, "addr", nil, "host:port at which that machine reaches the nodes")
	return cmd
}
