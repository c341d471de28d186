package sitegate

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/revocations/entry"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/wire"
)

// A limitedRule says how an operation that has passed its rule is limited for a limited site. A
// direction without a check is refused.
type limitedRule struct {
	fromSite, toSite func(*limit, *wire.Query) bool
	// result trims what the site receives, and answer what it returns. Both may be nil.
	result, answer func(*limit, *wire.Query, []byte) ([]byte, error)
	// serve, if set, passes on a request that fromSite has allowed. It is for requests that speak for
	// several users, of whom only some may be refused.
	serve func(l *limit, q *wire.Query, next func(*wire.Query) ([]byte, error)) ([]byte, error)
}

// checks is the typed form of a limitedRule.
type checks[A, R any] struct {
	fromSite, toSite func(*limit, A) bool
	result, answer   func(*limit, A, *R)
}

// limitedRules has the operations that may cross a limited site's uplink. All others are refused:
// among them those of backends, hooks, bots, functions and push providers.
var limitedRules = map[string]limitedRule{}

func limitOp[A, R any](op admin.Op[A, R], from, to func(*limit, A) bool) {
	limitWith(op, checks[A, R]{fromSite: from, toSite: to})
}

func limitWith[A, R any](op admin.Op[A, R], c checks[A, R]) {
	check := func(ok func(*limit, A) bool) func(*limit, *wire.Query) bool {
		if ok == nil {
			return nil
		}
		return func(l *limit, q *wire.Query) bool {
			args, err := op.ParseArgs(q)
			return err == nil && ok(l, args)
		}
	}
	trim := func(change func(*limit, A, *R)) func(*limit, *wire.Query, []byte) ([]byte, error) {
		if change == nil {
			return nil
		}
		return func(l *limit, q *wire.Query, text []byte) ([]byte, error) {
			args, _ := op.ParseArgs(q) // the check has parsed them
			result, err := op.Decode(text)
			if err == nil {
				change(l, args, &result)
			}
			if err = cmp.Or(err, l.err); err != nil {
				return nil, err
			}
			return json.Marshal(result)
		}
	}
	limitedRules[op.Name] = limitedRule{check(c.fromSite), check(c.toSite), trim(c.result), trim(c.answer), nil}
}

func anyArgs[A any](*limit, A) bool { return true }

// ownUser returns a check that an argument names one of the site's users.
func ownUser[A any](field string) func(*limit, A) bool {
	app, user := argument[A, string]("App"), argument[A, string](field)
	return func(l *limit, a A) bool { return l.owns(app(a), user(a)) }
}

// readableRoom returns a check that the site may read the room in the argument Room.
func readableRoom[A any]() func(*limit, A) bool {
	app, name := argument[A, string]("App"), argument[A, string]("Room")
	return func(l *limit, a A) bool { return l.reads(app(a), name(a)) }
}

func init() {
	// Their rules already confine these to the site's own nodes, groups and counters.
	for _, r := range slices.Concat(usageRules, membershipRules, operatorRules) {
		limitedRules[r.name] = limitedRule{fromSite: anyArgs[*wire.Query], toSite: anyArgs[*wire.Query]}
	}
	// These return only what the identity provider tells the holder of a code or a refresh token.
	for _, name := range []string{peerop.HasLogin.Name, peerop.StartLogin.Name, peerop.FinishLogin.Name, peerop.BindLogin.Name, peerop.RefreshLogin.Name} {
		limitedRules[name] = limitedRule{fromSite: anyArgs[*wire.Query]}
	}
	// These name no room and no user, or return what all users may see.
	for _, name := range []string{peerop.Leader.Name, peerop.Spread.Name, peerop.AwaitChanges.Name, peerop.ClaimUsers.Name, peerop.HomeOfUser.Name} {
		limitedRules[name] = limitedRule{fromSite: anyArgs[*wire.Query], toSite: anyArgs[*wire.Query]}
	}
	// These manage the site's own data.
	for _, name := range []string{
		peerop.Usage.Name, peerop.UserOnline.Name, peerop.ConnectedUsers.Name, peerop.DisconnectUser.Name, peerop.EraseUser.Name, peerop.EraseFiles.Name,
		peerop.ListFiles.Name, peerop.DeleteUnusedFile.Name, peerop.HandOverAlerts.Name, peerop.ReleaseDevice.Name, peerop.PushResults.Name, admin.MoveRoom.Name,
		peerop.HandOverRooms.Name, peerop.HandOverMissed.Name,
	} {
		limitedRules[name] = limitedRule{toSite: anyArgs[*wire.Query]}
	}
	limitOp(peerop.SiteChange, (*limit).mayChange, nil)
	limitUsers()
	limitRooms()
	limitFiles()
	limitGroupCalls()
}

// onlySignOuts allows the sign-outs of devices, whose IDs a site knows only for its own users.
func onlySignOuts(_ *limit, a peerop.AppendRevocationsArgs) bool {
	entries, err := entry.Decode(a.Entries)
	return err == nil && every(entries, func(e entry.Entry) bool { return e.Kind == entry.SignOut })
}

func limitUsers() {
	limitOp(peerop.RevocationPage, anyArgs, nil) // it has only hashes
	limitOp(peerop.AppendRevocations, onlySignOuts, nil)
	limitOp(peerop.MemberRooms, ownUser[peerop.MemberRoomsArgs]("User"), anyArgs)
	limitOp(peerop.SyncCall, ownUser[peerop.SyncCallArgs]("User"), anyArgs)
	limitOp(peerop.ListedRooms, ownUser[peerop.ListedRoomsArgs]("User"), anyArgs)
	limitOp(peerop.SearchInbox, ownUser[peerop.SearchInboxArgs]("User"), anyArgs)
	limitOp(peerop.E2EEDevices, ownUser[peerop.E2EEDevicesArgs]("Reader"), anyArgs)
	limitOp(peerop.ApproveToolCall, ownUser[peerop.ApproveToolCallArgs]("User"), nil)
	limitOp(peerop.Blocked, func(l *limit, a peerop.BlockedArgs) bool {
		return l.owns(a.App, a.User) || every(a.Others, func(user string) bool { return l.actsAs(a.App, user) })
	}, anyArgs)
	limitOp(peerop.Profiles, func(l *limit, a peerop.ProfilesArgs) bool { return l.isRegion(a.Region) }, anyArgs)
	limitWith(peerop.ScanUsers, checks[peerop.ScanUsersArgs, peerop.ScannedUsers]{
		fromSite: func(l *limit, a peerop.ScanUsersArgs) bool {
			return l.state.UsersMaySearch(a.App) && l.isRegion(a.Region)
		},
		// Names are the words of a message search, which may be that of any user.
		toSite: func(_ *limit, a peerop.ScanUsersArgs) bool { return len(a.Scan.Names) == 0 },
	})
	limitOp(peerop.DeriveEntries, func(l *limit, a peerop.DeriveEntriesArgs) bool {
		return every(a.Entries, func(e *peerop.StoredEntry) bool { return e != nil && l.actsAs(a.App, e.User) })
	}, anyArgs)
	limitOp(peerop.MemberStates, func(l *limit, a peerop.MemberStatesArgs) bool {
		name, readable := "", false
		return every(a.Members, func(m peerop.Membership) bool {
			if m.Room != "" && m.Room != name {
				name, readable = m.Room, l.reads(a.App, m.Room)
			}
			return readable || l.owns(a.App, m.User)
		})
	}, anyArgs)
}

func limitRooms() {
	limitOp(peerop.ShowRoom, func(l *limit, a peerop.ShowRoomArgs) bool { return l.readsAs(a.App, a.Room, a.Reader) }, anyArgs)
	limitOp(peerop.Reactions, func(l *limit, a peerop.ReactionsArgs) bool { return l.readsAs(a.App, a.Room, a.Reader) }, anyArgs)
	limitOp(peerop.E2EERoom, func(l *limit, a peerop.E2EERoomArgs) bool { return l.owns(a.App, a.Reader) || l.reads(a.App, a.Room) }, anyArgs)
	limitOp(peerop.FollowHomes, func(l *limit, a peerop.FollowHomesArgs) bool { return l.holds(a.App, a.Room) }, nil)
	limitOp(peerop.Carries, readableRoom[peerop.CarriesArgs](), nil)
	limitOp(peerop.RoomTraffic, nil, readableRoom[admin.RoomHomeArgs]())
	limitOp(peerop.SiteAccess, readableRoom[peerop.SiteAccessArgs](), anyArgs)
	limitWith(peerop.FindRooms, checks[peerop.FindRoomsArgs, []admin.FoundRooms]{
		toSite: anyArgs[peerop.FindRoomsArgs],
		answer: func(l *limit, _ peerop.FindRoomsArgs, pages *[]admin.FoundRooms) {
			for i, page := range *pages {
				(*pages)[i].Rooms = slices.DeleteFunc(page.Rooms, func(r admin.RoomInfo) bool { return !l.site.MayStore(r.Room) })
			}
		},
	})
	limitWith(peerop.Rooms, checks[peerop.RoomsArgs, []admin.RoomInfo]{
		fromSite: ownUser[peerop.RoomsArgs]("Reader"), toSite: anyArgs[peerop.RoomsArgs],
		answer: func(l *limit, _ peerop.RoomsArgs, rooms *[]admin.RoomInfo) {
			*rooms = slices.DeleteFunc(*rooms, func(r admin.RoomInfo) bool { return !l.site.MayStore(r.Room) })
		},
	})
	limitWith(peerop.Channels, checks[peerop.ChannelsArgs, peerop.FoundChannels]{
		fromSite: func(l *limit, a peerop.ChannelsArgs) bool { return l.isRegion(a.Region) && l.owns(a.App, a.Reader) },
		toSite:   anyArgs[peerop.ChannelsArgs],
		answer: func(l *limit, a peerop.ChannelsArgs, found *peerop.FoundChannels) {
			found.Channels = slices.DeleteFunc(found.Channels, func(c admin.Channel) bool { return !l.holds(a.App, c.Room) })
		},
	})
	limitWith(peerop.SearchGroup, checks[peerop.SearchGroupArgs, peerop.SearchResult]{
		fromSite: func(l *limit, a peerop.SearchGroupArgs) bool {
			return l.isRegion(a.Request.Region) && l.owns(a.Request.App, a.Request.Reader)
		},
		toSite: anyArgs[peerop.SearchGroupArgs],
		answer: func(l *limit, a peerop.SearchGroupArgs, r *peerop.SearchResult) {
			r.Hits = slices.DeleteFunc(r.Hits, func(h admin.SearchHit) bool { return !l.holds(a.Request.App, h.Room) })
		},
	})
	// A redirect for a room that does not exist yet would bring its messages to the site.
	limitWith(peerop.DelegateRooms, checks[peerop.DelegateRoomsArgs, peerop.DelegatePage]{
		toSite: anyArgs[peerop.DelegateRoomsArgs],
		answer: func(l *limit, a peerop.DelegateRoomsArgs, page *peerop.DelegatePage) {
			maps.DeleteFunc(page.Redirects, func(name string, _ uint32) bool { return !l.holds(a.App, name) })
			page.Moves = slices.DeleteFunc(page.Moves, func(name string) bool { return !l.holds(a.App, name) })
		},
	})
	limitWith(peerop.DisplacedRooms, checks[peerop.DisplacedRoomsArgs, peerop.DisplacedPage]{
		toSite: anyArgs[peerop.DisplacedRoomsArgs],
		answer: func(l *limit, _ peerop.DisplacedRoomsArgs, page *peerop.DisplacedPage) {
			page.Rooms = slices.DeleteFunc(page.Rooms, func(r peerop.DisplacedRoom) bool { return !l.holds(r.App, r.Room) })
		},
	})
	limitOp(peerop.MessageID, nil, func(l *limit, a peerop.MessageIDArgs) bool { return l.holds(a.App, a.Room) })
	limitWith(peerop.MovedRooms, checks[peerop.MovedRoomsArgs, peerop.MovedPage]{
		toSite: anyArgs[peerop.MovedRoomsArgs],
		answer: func(l *limit, _ peerop.MovedRoomsArgs, page *peerop.MovedPage) {
			page.Rooms = slices.DeleteFunc(page.Rooms, func(r peerop.RoomLocation) bool {
				return !l.holds(r.App, r.Room)
			})
		},
	})
}

// limitFiles also keeps the IDs of other rooms' files from the site.
func limitFiles() {
	ofReadableRoom := readableRoom[peerop.LocateFileArgs]()
	limitOp(peerop.LocateFile, ofReadableRoom, ofReadableRoom)
	limitOp(peerop.FindFileReference, ofReadableRoom, ofReadableRoom)
	limitOp(peerop.MayUpload, readableRoom[peerop.MayUploadArgs](), anyArgs)
	bothReadable := func(l *limit, a peerop.LinkFileArgs) bool { return l.reads(a.App, a.Source) && l.reads(a.App, a.Room) }
	limitOp(peerop.LinkFile, bothReadable, readableRoom[peerop.LinkFileArgs]())
	limitWith(peerop.FileRooms, checks[peerop.LocateFileArgs, []peerop.FileRoom]{
		fromSite: anyArgs[peerop.LocateFileArgs],
		result: func(l *limit, a peerop.LocateFileArgs, rooms *[]peerop.FileRoom) {
			*rooms = slices.DeleteFunc(*rooms, func(r peerop.FileRoom) bool { return !l.reads(a.App, r.Room) })
		},
	})
}

// mayChange leaves a limited site the changes of its own groups, nodes and rooms. It sets homes with
// peerop.ClaimUsers.
func (l *limit) mayChange(a peerop.SiteChangeArgs) bool {
	c, _ := directory.Decode(a.Change) // scope.mayChange has decoded it
	if c.MoveRoom.App != "" {
		return l.holds(c.MoveRoom.App, c.MoveRoom.Room)
	}
	return c.PutGroup.ID != 0 || cmp.Or(c.LeaveNode, c.StayNode, c.DeleteNode, c.RevokeNode) != ""
}
