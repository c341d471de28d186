package importer

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/wire"
)

const (
	// inviteTimeout limits one invitation, including the node's wait for the relay.
	inviteTimeout = 30 * time.Second
	// maxFailuresInARow ends the invitations when the relay or the cluster seems to be down.
	maxFailuresInARow = 5
)

// Invitation is the mail to one user of an export. It was sent unless Skipped or Failed gives a reason.
type Invitation struct {
	User    string `json:"user"`
	Email   string `json:"email"`
	Skipped string `json:"skipped,omitzero"`
	Failed  string `json:"failed,omitzero"`
}

// PlanInvitations returns an Invitation for each user of the export, skipped as far as the export and
// Check give a reason.
func (x *Export) PlanInvitations() (all []Invitation) {
	users, holders := x.workspace.Users, map[string]int{}
	for _, u := range users {
		if !u.Bot && !u.Deactivated {
			holders[strings.ToLower(u.Email)]++
		}
	}
	for _, key := range slices.Sorted(maps.Keys(users)) {
		u := users[key]
		i := Invitation{User: x.users.ID(key), Email: u.Email}
		switch {
		case u.Bot:
			i.Skipped = "is a bot"
		case u.Deactivated:
			i.Skipped = "is deactivated in the export"
		case x.erased[i.User]:
			i.Skipped = "was erased"
		case x.users.IsPlaceholder(i.User):
			i.Skipped = "has no user ID; map them with --users"
		case u.Username == "":
			i.Skipped = "belongs to another organization"
		case u.Email == "":
			i.Skipped = "has no address in the export"
		case holders[strings.ToLower(u.Email)] > 1:
			i.Skipped = "shares the address with another user of the export"
		}
		all = append(all, i)
	}
	return all
}

// sendAddresses records the addresses of those who may be invited, so that an administrator who pastes
// one creates no second account.
func (x *Export) sendAddresses(ctx context.Context, c admin.Caller) error {
	members := slices.DeleteFunc(x.PlanInvitations(), func(i Invitation) bool { return i.Skipped != "" })
	own, err := admin.OwnPermissions.Call(ctx, c, admin.OwnPermissionsArgs{})
	if err != nil {
		return fmt.Errorf("cannot check whether the cluster records addresses: %w", err)
	}
	x.begin("recording addresses")
	return forEach(ctx, members, func(ctx context.Context, i Invitation) error {
		defer x.advance(1, int64(len(members)))
		if own.FeatureLevel < uint32(directory.LevelRelease08) {
			x.leaveOut("email addresses, which need feature level 8")
			return nil
		}
		request := admin.ImportAddressArgs{App: x.opts.App, User: i.User, Address: i.Email}
		skipped, err := admin.ImportAddress.Call(ctx, c, request)
		switch code := wire.Code(err); {
		case skipped != "":
			x.leaveOut("email addresses that are another user's, or of accounts that are in use or invited")
		case code == wire.CodeBadRequest, code == wire.CodeForbidden, code == wire.CodeConflict:
			x.leaveOut("email addresses that were refused: " + wire.AsError(err).Message)
		case err != nil:
			return fmt.Errorf("cannot record the address of %q: %w", i.User, err)
		}
		return nil
	})
}

// Invite mails the invitations that are not skipped, and records their outcomes. The node skips every
// account that is in use, so an import never gives one an address.
func (x *Export) Invite(ctx context.Context, c admin.Caller, invitations []Invitation) error {
	x.begin("inviting")
	failed, inARow := 0, 0
	for n := range invitations {
		x.advance(1, int64(len(invitations)))
		i := &invitations[n]
		switch {
		case i.Skipped != "":
			continue
		case inARow >= maxFailuresInARow || ctx.Err() != nil:
			i.Failed = "not tried"
		default:
			inARow++
			if isAnswered := x.invite(ctx, c, i); isAnswered {
				inARow = 0
			}
		}
		if i.Failed != "" {
			failed++
		}
	}
	if failed > 0 {
		return fmt.Errorf("%s failed: run the same command again to retry", cli.Plural(failed, "invitation"))
	}
	return nil
}

// invite returns false after an error that the next invitation will probably get too.
func (x *Export) invite(ctx context.Context, c admin.Caller, i *Invitation) bool {
	ctx, cancel := context.WithTimeout(ctx, inviteTimeout)
	defer cancel()
	request := admin.MailInvitationArgs{App: x.opts.App, User: i.User, Address: i.Email, NewOnly: true}
	mailed, err := admin.MailInvitation.Call(ctx, c, request)
	if err == nil {
		i.Skipped = mailed.Skipped
		return true
	}
	switch e := wire.AsError(err); {
	case e.Reason == wire.ReasonSuspended:
		i.Skipped = "is suspended"
	case e.Code == wire.CodeBadRequest:
		i.Skipped = e.Message
	default:
		i.Failed = e.Message
		return e.Code == wire.CodeRejected
	}
	return true
}
