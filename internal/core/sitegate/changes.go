package sitegate

import (
	"cmp"
	"slices"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/wire"
)

// changeRate (per second) and changeBurst limit the entries that a site adds to the directory's log
// through one node.
const changeRate, changeBurst = 5, 500

// changeOps are the operations that may change the directory or a log of revocations.
var changeOps = []string{peerop.SiteChange.Name, peerop.DisconnectUser.Name, peerop.ClaimUsers.Name, peerop.StoreHomes.Name, peerop.AppendRevocations.Name}

func (g *Gate) limitChanges(site string, q *wire.Query) error {
	if slices.Contains(changeOps, q.GetWhat()) && !g.account(site).changes.Allow() {
		return wire.Errorf(wire.CodeRateLimited, "site %q may change the directory at most %d times per second", site, changeRate).After(time.Second)
	}
	return nil
}

// mayChange reports whether a site may submit a change of the directory. It may not change keys or
// issuers, which would outlast its removal.
func (s scope) mayChange(a peerop.SiteChangeArgs, _ direction) bool {
	c, err := directory.Decode(a.Change) // the result has one operation
	switch {
	case err != nil:
		return false
	case c.PutGroup.ID != 0:
		return s.hasGroup(c.PutGroup.ID)
	case c.MoveRoom.App != "":
		return s.reaches(c.MoveRoom.App, c.MoveRoom.Group)
	case c.SetApp.App != "":
		return s.hasApp(c.SetApp.App) && operatorSettings(c.SetApp.Settings) == operatorSettings(c.SetApp.Was)
	}
	return s.hasApp(cmp.Or(c.Expel.App, c.Suspend.App, c.PutHook.App, c.SetHomes.App)) || s.hasNode(cmp.Or(c.LeaveNode, c.StayNode, c.DeleteNode, c.RevokeNode))
}

// operatorSettings clears the settings that an app's backend may change at a site.
func operatorSettings(s directory.Settings) directory.Settings {
	s.EditS, s.RecallS, s.KeepS, s.KeepMessages = 0, 0, 0, 0
	s.Guests, s.StreamUnchecked, s.LockProfiles, s.IgnoreProfileClaims, s.LinkPreviews = false, false, false, false, false
	s.Calls, s.E2EE, s.E2EEUsed, s.DefaultRooms = false, false, false, ""
	s.Devices, s.Origins, s.ReservedRooms, s.StoreVersion, s.UserSearch = "", "", "", "", ""
	s.BeforeSendFunctions, s.GuestSearch, s.NoEarlyDelivery = "", "", false
	return s
}
