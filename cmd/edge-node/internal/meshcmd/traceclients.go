package meshcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/home"
	"github.com/starling-im/starling/wire"
)

// maxTraceNodes limits the nodes at which a trace subscribes to the room.
const maxTraceNodes = 16

// senderAddrs returns the addresses for the sender, in the requested region.
func senderAddrs(mesh *home.Context, from string) ([]string, error) {
	all, err := mesh.AllAddrs(from, 0)
	if err != nil || from == "" {
		return all, err
	}
	return mesh.Addrs(from, 0), nil
}

// traceClients connects the sender and the subscribers concurrently.
func (a *app) traceClients(ctx context.Context, mesh *home.Context, o *traceOptions, room string, token func(context.Context) (string, error)) (sender *client.Client, readers []traceReader, err error) {
	addrs, err := senderAddrs(mesh, o.from)
	if err != nil {
		return nil, nil, err
	}
	nodes := chooseTraceNodes(mesh.Nodes, o.regions)
	for _, region := range o.regions {
		if !slices.Contains(mesh.Regions(), region) {
			return nil, nil, fmt.Errorf("context %q has no region %q; available regions: %s", mesh.Name, region, strings.Join(mesh.Regions(), ", "))
		}
	}
	late := time.AfterFunc(cli.SlowAfter, func() {
		fmt.Fprintf(a.Stderr, "edge-node: waiting: some nodes have not responded yet (--within is %v)\n", o.within)
	})
	defer late.Stop()
	var sending error
	var dialling sync.WaitGroup
	dialling.Go(func() {
		sender, sending = a.Dial(ctx, mesh, cli.DialOptions{Addrs: addrs, Token: token, Timeout: o.within})
	})
	readers = a.traceReaders(ctx, mesh, o, nodes, room, token)
	dialling.Wait()
	switch {
	case sending == nil:
		err = checkTraceRoom(readers, o.create, room)
	case o.from != "":
		err = fmt.Errorf("cannot send the message from %s (try another --from region or a longer --within): %w", o.from, sending)
	default:
		err = fmt.Errorf("cannot send the message (try a longer --within): %w", sending)
	}
	if err != nil && sender != nil {
		_ = sender.Close()
	}
	return sender, readers, err
}

// checkTraceRoom returns an error if no reader could subscribe, or if the room does not exist
// and must not be created.
func checkTraceRoom(readers []traceReader, create bool, room string) error {
	some := false
	for _, r := range readers {
		if r.err == nil {
			some = true
			if create || r.follow.Head() > 0 {
				return nil
			}
		}
	}
	if !some {
		return errors.New("cannot subscribe to the room on any node: try a longer --within")
	}
	return fmt.Errorf(`room %q not found: check the name with "edge-node rooms", or pass --create`, room)
}

// traceReader is a subscriber at one node, or the error that prevented it.
type traceReader struct {
	node   home.Node
	client *client.Client
	follow *client.Follow
	err    error
}

// name returns the name of the reader's node.
func (r traceReader) name() string { return cmp.Or(r.node.ID, r.node.Addr) }

func closeReaders(readers []traceReader) {
	for _, r := range readers {
		if r.client != nil {
			_ = r.client.Close()
		}
	}
}

// traceReaders subscribes to the room at each node.
func (a *app) traceReaders(ctx context.Context, mesh *home.Context, o *traceOptions, nodes []home.Node, room string, token func(context.Context) (string, error)) []traceReader {
	ctx, cancel := context.WithTimeoutCause(ctx, o.within, fmt.Errorf("%w within %v", cli.ErrNoAnswer, o.within))
	defer cancel()
	readers := make([]traceReader, len(nodes))
	var dialling sync.WaitGroup
	for i, node := range nodes {
		dialling.Go(func() {
			r := traceReader{node: node}
			r.client, r.err = a.Dial(ctx, mesh, cli.DialOptions{Addrs: []string{node.Addr}, Token: token, Timeout: o.within})
			if r.err == nil {
				r.follow, r.err = r.client.FollowFromHead(ctx, room)
			}
			readers[i] = r
		})
	}
	dialling.Wait()
	for _, r := range readers {
		if r.err != nil {
			a.Warn(fmt.Sprintf("cannot subscribe to the room on %s: %s", r.name(), r.failure()))
		}
	}
	return readers
}

// failure briefly explains why the reader has no client.
func (r traceReader) failure() string {
	var said *wire.Error
	switch {
	case errors.As(r.err, &said):
		return said.Error()
	case errors.Is(r.err, cli.ErrNoAnswer):
		return cli.ErrNoAnswer.Error()
	}
	return cli.ErrorLine(r.err)
}

// chooseTraceNodes selects nodes in the regions, or in all regions if none is given. One node of
// each region comes first.
func chooseTraceNodes(nodes []home.Node, regions []string) []home.Node {
	var first, more []home.Node
	seen := map[string]bool{}
	for _, n := range nodes {
		switch {
		case len(regions) > 0 && !slices.Contains(regions, n.Region):
		case seen[n.Region]:
			more = append(more, n)
		default:
			seen[n.Region] = true
			first = append(first, n)
		}
	}
	all := append(first, more...)
	return all[:min(len(all), maxTraceNodes)]
}
