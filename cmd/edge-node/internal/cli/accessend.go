package cli

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/core/access/accessend"
	"github.com/starling-im/starling/internal/shellcmd"
	"github.com/starling-im/starling/wire"
)

// AccessReport prints what a command has ended. It writes to standard error, so that results stay as they are.
type AccessReport struct {
	a       *App
	way     accessend.Way
	app     string
	working map[string]admin.IncomingWebhook // before the command, by ID
	err     error
}

// BeforeEnding returns the report of a command that is about to end access to an app.
func (a *App) BeforeEnding(ctx context.Context, way accessend.Way, app string) *AccessReport {
	r := &AccessReport{a: a, way: way, app: app}
	if way.Effect(accessend.Webhooks) != accessend.Kept {
		r.working, r.err = a.workingWebhooks(ctx, app)
	}
	return r
}

// workingWebhooks waits only briefly, because an outage must not delay a revocation.
func (a *App) workingWebhooks(ctx context.Context, app string) (map[string]admin.IncomingWebhook, error) {
	ctx, cancel := context.WithTimeout(ctx, QueryTimeout/5)
	defer cancel()
	working := map[string]admin.IncomingWebhook{}
	err := a.AsOperator(ctx, func(ctx context.Context, c *client.Client) error {
		for args := (admin.AppWebhooksArgs{App: app}); ; {
			page, err := admin.AppWebhooks.Call(ctx, c, args)
			if err != nil || len(page) == 0 {
				return err
			}
			for _, h := range page {
				if args.After = h.ID; h.Stopped == "" {
					working[h.ID] = h
				}
			}
		}
	})
	return working, err
}

// Print prints the way's row of the table, and the webhooks that have stopped since BeforeEnding.
func (r *AccessReport) Print(ctx context.Context) {
	r.say("%s", r.way.Summary())
	var still map[string]admin.IncomingWebhook
	if r.err == nil && len(r.working) > 0 {
		still, r.err = r.a.workingWebhooks(ctx, r.app)
	}
	if r.err != nil {
		if wire.Code(r.err) != wire.CodeNotFound { // an earlier release
			r.say("cannot list the stopped webhooks; their rooms get a notice: %s", ErrorLine(r.err))
		}
		return
	}
	for _, id := range slices.Sorted(maps.Keys(r.working)) {
		if _, works := still[id]; !works {
			r.say("stopped webhook %s of room %s; for a new URL, run: %s", id, r.working[id].Room,
				shellcmd.Format("edge-node rooms webhooks take-over --app %s %s %s", r.app, r.working[id].Room, id))
		}
	}
}

// PrintOwners prints what has become of a user's rooms.
func (r *AccessReport) PrintOwners(owners admin.RoomOwners) {
	for _, o := range owners.Appointed {
		r.say("room %s has the new owner %s", o.Room, o.User)
	}
	if owners.Unlisted > 0 {
		r.say("%d more rooms have new owners", owners.Unlisted)
	}
	for _, room := range owners.Ownerless {
		r.say("room %s has no active owner; run: %s", room,
			shellcmd.Format("edge-node rooms appoint --app %s %s USER owner", r.app, room))
	}
	if owners.UnlistedOwnerless > 0 {
		r.say("%d more rooms have no active owner", owners.UnlistedOwnerless)
	}
	if owners.Incomplete {
		r.say("more rooms may lack an active owner; run the command again when all groups are reachable")
	}
}

// OfferHandOver prints how to hand over the private rooms that a suspension may have left without an active owner.
func (r *AccessReport) OfferHandOver(request admin.SuspendUserArgs, owners admin.RoomOwners) {
	if !request.HandOver && len(owners.Ownerless) > 0 {
		r.say("a suspension changes no roles in private rooms; to give them all new owners for good, run: %s",
			shellcmd.Format("edge-node users suspend %s --app %s --hand-over", request.User, r.app))
	}
}

func (r *AccessReport) say(format string, args ...any) {
	fmt.Fprintln(r.a.Stderr, Printable(fmt.Sprintf(format, args...)))
}
