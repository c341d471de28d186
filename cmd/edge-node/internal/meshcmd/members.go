package meshcmd

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

// watchPoll is the polling interval of members --watch.
const watchPoll = 500 * time.Millisecond

// memberChange is one line of members --watch --json.
type memberChange struct {
	At time.Time `json:"at"`
	admin.MemberInfo
	Was string `json:"was,omitempty"` // the previous state; "" for a new node
}

func (a *app) membersCommand() *cobra.Command {
	var watch bool
	cmd := &cobra.Command{
		Use: "members", Short: "List the nodes of the cluster", GroupID: cli.GroupMesh,
		Long: `List the nodes of the cluster, as seen by the responding node. RTT is the round-trip
time from that node. PATH is udp, tcp or the node that relays the link.

  alive      in service
  draining   about to stop
  leaving    moving its replicas to other nodes before removal
  left       stopped or removed
  failed     not responding
  revoked    certificate revoked
  unknown    not seen yet

--watch prints a line when a node joins, or when its state, address or version changes.
Press Ctrl-C to stop.`,
		Example: "  edge-node members\n  edge-node members --json\n  edge-node members --watch",
		Args:    cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if watch {
				return a.watchMembers(cmd.Context())
			}
			answer, err := a.Query(cmd.Context(), admin.Members.Query(admin.NoArgs{}))
			if err != nil {
				return err
			}
			return cli.ShowTable(a.App, answer, "NODE REGION ADDR STATE VERSION RTT PATH", func(m admin.MemberInfo) []any {
				rtt := "-"
				if m.RTT > 0 {
					rtt = fmt.Sprintf("%.1f ms", m.RTT)
				}
				return []any{m.ID, path.Join(m.Region, m.Zone), m.Addr, m.State, m.Version, rtt, cmp.Or(m.Path, "-")}
			})
		},
	}
	cmd.Flags().BoolVar(&watch, "watch", false, "keep running and print changes")
	return cmd
}

// watchMembers prints changes of the nodes until ctx ends.
func (a *app) watchMembers(ctx context.Context) error {
	c, err := a.DialOperator(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	var was []admin.MemberInfo
	for ctx.Err() == nil {
		now, err := membersOf(ctx, c)
		if err == nil {
			if err := a.printChanges(changesOf(was, now, time.Now())); err != nil {
				return err
			}
			was = now
		} else if was == nil {
			return err
		}
		select {
		case <-time.After(watchPoll):
		case <-ctx.Done():
		}
	}
	return nil
}

func membersOf(ctx context.Context, c *client.Client) (members []admin.MemberInfo, err error) {
	ctx, cancel := context.WithTimeout(ctx, cli.QueryTimeout)
	defer cancel()
	return admin.Members.Call(ctx, c, admin.NoArgs{})
}

// changesOf returns the differences between two node lists. A node that disappears has left.
func changesOf(was, now []admin.MemberInfo, at time.Time) (changes []memberChange) {
	find := func(all []admin.MemberInfo, id string) (admin.MemberInfo, bool) {
		i := slices.IndexFunc(all, func(m admin.MemberInfo) bool { return m.ID == id })
		if i < 0 {
			return admin.MemberInfo{}, false
		}
		return all[i], true
	}
	for _, m := range now {
		before, ok := find(was, m.ID)
		if !ok || before.State != m.State || before.Addr != m.Addr || before.Version != m.Version {
			changes = append(changes, memberChange{at, m, before.State})
		}
	}
	for _, m := range was {
		if _, ok := find(now, m.ID); !ok && m.State != admin.StageLeft {
			gone := m
			gone.State, gone.RTT = admin.StageLeft, 0
			changes = append(changes, memberChange{at, gone, m.State})
		}
	}
	return changes
}

func (a *app) printChanges(changes []memberChange) error {
	for _, c := range changes {
		if a.JSON {
			if err := a.PrintJSON(c); err != nil {
				return err
			}
			continue
		}
		from := ""
		if c.Was != "" && c.Was != c.State {
			from = ", was " + c.Was
		}
		if _, err := fmt.Fprintf(a.Stdout, "%s  %s  %s  %s  %s%s\n", c.At.Format(time.TimeOnly), c.ID, c.Region, c.Addr, c.State, from); err != nil {
			return err
		}
	}
	return nil
}
