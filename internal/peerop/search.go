package peerop

import (
	"cmp"

	"github.com/starling-im/starling/api/admin"
)

// SearchPosition is a place in the order of search results: by time, then room, then seq.
type SearchPosition struct {
	TS   int64  `json:"ts"`
	Room string `json:"room,omitempty"`
	Seq  uint64 `json:"seq,omitzero"`
}

// Compare returns a negative number if p is older than q, and a positive one if it is newer.
func (p SearchPosition) Compare(q SearchPosition) int {
	if p.TS != q.TS {
		return cmp.Compare(p.TS, q.TS)
	}
	return cmp.Or(cmp.Compare(p.Room, q.Room), cmp.Compare(p.Seq, q.Seq))
}

// SearchRoom is a room to search, with the ranges that the reader has hidden.
type SearchRoom struct {
	Room   string   `json:"room"`
	Hidden []uint64 `json:"hidden,omitempty"`
}

// The values of SearchRequest.List.
const (
	// SearchOpenRooms includes the public channels, except for guests and in older releases.
	SearchOpenRooms = "open"
	SearchAllRooms  = "all"
	// SearchReadableRooms replaces the list in a reader's unreachable inbox. Older releases list the open rooms.
	SearchReadableRooms = "readable"
)

// SearchRequest asks a replica for the newest hits in its group.
type SearchRequest struct {
	App          string `json:"app"`
	Group        uint32 `json:"group"`
	Linearizable bool   `json:"linearizable,omitzero"`
	// Recent makes a lagging replica refuse the request; see router.CallClosest.
	Recent bool `json:"recent,omitzero"`
	// Region is that of the asking node, which the hits must be allowed to enter.
	Region string `json:"region"`

	// Reader is "" for a backend. Grants is the grant.Rooms of the caller's token.
	Reader string `json:"reader,omitempty"`
	Guest  bool   `json:"guest,omitzero"`
	Grants string `json:"grants,omitempty"`

	// Query is the query's text. Since and Before replace its dates.
	Query string `json:"query"`
	// Named has for each part of Query the users whose display name it matches.
	Named [][]string `json:"named,omitempty"`
	// Me is the user of from:me. The default is Reader.
	Me string `json:"me,omitempty"`
	// Hits are not older than Since, in Unix milliseconds, and are before the position Before.
	Since  int64          `json:"since,omitzero"`
	Before SearchPosition `json:"before"`
	Limit  int            `json:"limit"`

	Rooms []SearchRoom `json:"rooms,omitempty"`
	// List adds the group's open rooms, or all of its rooms, to Rooms.
	List string `json:"list,omitempty"`
	// A list of all rooms starts after the room After. If Started is set, it ends with the
	// room Upto, or with the last room if that is "". Otherwise the replica chooses the end.
	After   string `json:"after,omitempty"`
	Upto    string `json:"upto,omitempty"`
	Started bool   `json:"started,omitzero"`
}

// SearchGroupArgs are the arguments of SearchGroup.
type SearchGroupArgs struct {
	Request SearchRequest `arg:"json"`
}

// SearchResult is the result of SearchGroup.
type SearchResult struct {
	// Hits are ordered newest first.
	Hits []admin.SearchHit `json:"hits,omitempty"`
	// Reached is set if the search is not finished. Hits has all hits from that position on.
	Reached *SearchPosition `json:"reached,omitempty"`
	// ListedUpto is the last room that the list covered, if the group has more.
	ListedUpto string `json:"listed_upto,omitempty"`
	// Elsewhere are rooms that the replica does not have or that are moving.
	Elsewhere []string `json:"elsewhere,omitempty"`
	// Restricted are rooms whose content must not enter the asking node's region.
	Restricted []string `json:"restricted,omitempty"`
	// Syntax is the replica's version of the query language. It is 0 in release 0.2.0.
	Syntax int `json:"syntax,omitzero"`
	// Readable lists those of Rooms that the reader may read, if the request has no List.
	Readable []string `json:"readable,omitempty"`
}

// SearchInboxArgs are the arguments of SearchInbox.
type SearchInboxArgs struct {
	App, User    string
	Group        uint32
	Linearizable bool `arg:"flag=linearizable"`
}

// SearchInboxResult is the result of SearchInbox.
type SearchInboxResult struct {
	// Found is false if the replica does not have the inbox.
	Found bool         `json:"found,omitzero"`
	Rooms []SearchRoom `json:"rooms,omitempty"`
	// Limited means that the least recent conversations were left out.
	Limited bool `json:"limited,omitzero"`
}

// MentionedUsersArgs are the arguments of MentionedUsers.
type MentionedUsersArgs struct {
	App, Room    string
	Group        uint32
	Linearizable bool `arg:"flag=linearizable"`
}

// Mentioned is the result of MentionedUsers.
type Mentioned struct {
	Users []string `json:"users,omitempty"`
	// Complete is false if the replica lacks the room, has not read all of it yet, or finds too many users.
	Complete bool `json:"complete,omitzero"`
}

var (
	// MentionedUsers lists the users whom a room's events mention. It needs feature level 6.
	MentionedUsers = define[MentionedUsersArgs, Mentioned]("messages.search.mentioned")
	// SearchGroup searches the receiving node's replica of a group.
	SearchGroup = define[SearchGroupArgs, SearchResult]("messages.search.here")
	// SearchInbox lists a user's conversations from the receiving node's replica of a group.
	SearchInbox = define[SearchInboxArgs, SearchInboxResult]("messages.search.inbox")
)
