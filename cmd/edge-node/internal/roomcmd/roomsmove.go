package roomcmd

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/wire"
)

// movePollInterval is the pause between queries for the progress of a move.
const movePollInterval = 200 * time.Millisecond

func (a *app) moveRoomCommand() *cobra.Command {
	app, to := "", ""
	within := 10 * time.Minute
	cmd := &cobra.Command{
		Use: "move ROOM --to REGION", Short: "Move a room to another region",
		Long: `Move a room to another region, with its history, sequence numbers, members and message
IDs. Subscribers are not interrupted. At the end of the move, sends are delayed by a few
round trips between the regions, but none is rejected.

If the command is interrupted, the move continues unless the leader of the room's group
fails first. Run the command again to make sure that the move finishes.

The move pins the room: it no longer follows its users, until "edge-node rooms unpin".`,
		Example: "  edge-node rooms move lobby --to sin\n  edge-node rooms move lobby --to sin --json",
		Args:    cli.RequireArgs("ROOM"), ValidArgsFunction: a.CompleteRoom,
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case to == "":
				return cli.Usagef("missing --to: specify the destination region")
			case within <= 0:
				return cli.Usagef("invalid --within %v: must be greater than 0", within)
			}
			ctx, cancel := context.WithTimeoutCause(cmd.Context(), within, fmt.Errorf(`timed out after %v; run "edge-node rooms explain" to see the room's state`, within))
			defer cancel()
			return a.moveRoom(ctx, app, args[0], to)
		},
	}
	f := cmd.Flags()
	f.StringVar(&app, "app", "", "app of the room (default: the context's app)")
	f.StringVar(&to, "to", "", "destination region")
	f.DurationVar(&within, "within", within, "how long to wait for the move")
	cli.Must(cmd.RegisterFlagCompletionFunc("to", a.CompleteRegion))
	return cmd
}

func (a *app) unpinRoomCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "unpin ROOM", Short: "Let a moved room follow its users again",
		Long: `Remove the pin that "edge-node rooms move" has set. The room stays where it is until its
app's locality moves it; see "edge-node apps locality".`,
		Example: "  edge-node rooms unpin lobby",
	}
	a.roomQueryCommand(cmd, admin.UnpinRoom.Query, a.showUnpinned)
	return cmd
}

func (a *app) showUnpinned(answer []byte, _ string) error {
	is, err := admin.UnpinRoom.Decode(answer)
	if err != nil {
		return err
	}
	if a.JSON {
		return a.showMove(answer, is)
	}
	_, err = fmt.Fprintf(a.Stdout, "%s is not pinned now. It stays in region %s until locality moves it.\n", cli.Printable(is.Room), cli.Printable(is.Region))
	return err
}

// moveRoom requests a move and prints its progress until it completes.
func (a *app) moveRoom(ctx context.Context, app, room, to string) error {
	mesh, err := a.LoadContext()
	if err != nil {
		return err
	}
	args, told, waits := admin.MoveRoomArgs{App: cmp.Or(app, mesh.App), Room: room, Region: to}, uint64(0), ""
	for {
		answer, err := a.Query(ctx, admin.MoveRoom.Query(args))
		var is admin.RoomMove
		if err == nil {
			is, err = admin.MoveRoom.Decode(answer)
		}
		switch {
		case err == nil && is.Moved:
			return a.showMove(answer, is)
		case err == nil:
			args.From = &is.From
			if is.Events > told {
				told = is.Events
				fmt.Fprintf(a.Stderr, "edge-node: copied %d of %d events to %s\n", is.Events, is.Of, is.Region)
			}
		case ctx.Err() == nil && !wire.AsError(err).Retryable:
			return err
		case ctx.Err() == nil && err.Error() != waits:
			waits = err.Error()
			a.Warn("waiting: " + cli.ErrorLine(err))
		}
		select {
		case <-time.After(movePollInterval):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

func (a *app) showMove(answer []byte, is admin.RoomMove) error {
	if a.JSON {
		_, err := fmt.Fprintf(a.Stdout, "%s\n", answer)
		return err
	}
	line := fmt.Sprintf("%s is in region %s, group %d", cli.Printable(is.Room), is.Region, is.To)
	if is.PausedMs > 0 {
		line += fmt.Sprintf("; sends were paused for %d ms", is.PausedMs)
	}
	_, err := fmt.Fprintln(a.Stdout, line)
	return err
}
