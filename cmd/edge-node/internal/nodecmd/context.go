package nodecmd

import (
	"github.com/spf13/cobra"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/home"
)

func (a *app) contextCommand() *cobra.Command {
	var addrs []string
	cmd := &cobra.Command{
		Use: "context", Short: "Export connection settings for another machine", GroupID: cli.GroupMesh,
		Long: `Print the cluster's context: the node addresses, the CA certificate and the keys that
sign tokens. The context gives operator access, so keep it secret.

Save the output to a file, and pass that file with --context on another machine. Use
--addr to replace the node addresses, for example with the address of a load balancer.`,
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
					return cli.Usagef("invalid --addr %q: must be host:port", addr)
				}
				if i == 0 {
					mesh.Nodes = nil
				}
				mesh.Nodes = append(mesh.Nodes, home.Node{ID: addr, Region: region, Addr: addr})
			}
			return a.PrintJSON(mesh)
		},
	}
	cmd.Flags().StringSliceVar(&addrs, "addr", nil, "host:port at which the other machine reaches the cluster")
	cmd.AddCommand(a.contextListCommand(), a.contextDeleteCommand())
	return cmd
}
