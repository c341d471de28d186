package search

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/feature/search/fulltext"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	maxCursorBytes = 8 << 10
	maxZoneBytes   = 64
)

// cursor says where a search continues. A backend's search of an app with very many rooms
// goes through them in batches, by name: After and Upto delimit the current batch.
// A cursor grants nothing, so it needs no signature.
type cursor struct {
	// Before is nil at the start of a batch.
	Before *peerop.SearchPosition `json:"before,omitempty"`
	After  string                 `json:"after,omitempty"`
	Upto   string                 `json:"upto,omitempty"`
}

// String returns the cursor as clients see it. The zero cursor is "".
func (c cursor) String() string {
	if c == (cursor{}) {
		return ""
	}
	text, _ := json.Marshal(c) // of strings and numbers
	return base64.RawURLEncoding.EncodeToString(text)
}

func parseCursor(text string) (c cursor, err error) {
	if text == "" {
		return c, nil
	}
	decoded, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil || len(text) > maxCursorBytes || json.Unmarshal(decoded, &c) != nil || c.String() != text {
		return c, wire.Errorf(wire.CodeBadRequest, "invalid cursor %.40q: use the cursor that the previous page returned", text)
	}
	return c, nil
}

func parseZone(name string) (*time.Location, error) {
	if t, err := time.Parse("-07:00", name); err == nil {
		_, offset := t.Zone()
		return time.FixedZone(name, offset), nil
	}
	if name != "Local" && len(name) <= maxZoneBytes { // Local would be the node's zone
		if zone, err := time.LoadLocation(name); err == nil {
			return zone, nil
		}
	}
	return nil, wire.Errorf(wire.CodeBadRequest, "unknown time zone %.64q: use a name such as Europe/Berlin, or an offset such as +02:00", name)
}

// readerOf returns whose rights apply to a search: "" for a backend that names no user.
func readerOf(p relay.Peer, user string) (string, error) {
	switch own := p.Reader(); {
	case own == "" && user == "":
		return "", nil
	case own == "":
		if room.OfMesh(user) || (room.ID{App: p.App, Room: room.InboxID(user)}).Validate() != nil {
			return "", wire.Errorf(wire.CodeBadRequest, "invalid user %.128q", user)
		}
		return user, nil
	case user != "" && user != own:
		return "", wire.Errorf(wire.CodeForbidden, "only a backend token can search for another user")
	default:
		return own, nil
	}
}

// newPage checks the arguments of a search.
func (s *Service) newPage(p relay.Peer, a admin.SearchMessagesArgs) (*page, error) {
	zone, err := parseZone(a.TimeZone)
	if err != nil {
		return nil, err
	}
	me := cmp.Or(a.User, p.User)
	q, err := fulltext.ParseFor(me, a.Query, zone)
	if err != nil {
		return nil, wire.Errorf(wire.CodeBadRequest, "%v", err)
	}
	from, err := parseCursor(a.Cursor)
	if err != nil {
		return nil, err
	}
	reader, err := readerOf(p, a.User)
	if err != nil {
		return nil, err
	}
	pg := &page{s: s, query: q, from: from, named: q.In, hidden: map[string]room.Hidden{}, gaps: map[admin.SearchGap]error{}}
	if reader != "" { // also when a backend searches for the user
		if err := s.cfg.Access.CheckErasure(p.App, reader); err != nil {
			return nil, err
		}
		pg.channels, err = s.cfg.Access.ChannelsOf(p.App, reader, 0)
		if err != nil {
			return nil, err
		}
	}
	if a.Room != "" {
		pg.named = []string{a.Room}
	}
	for _, name := range pg.named {
		if err := (room.ID{App: p.App, Room: name}).Validate(); err != nil {
			return nil, wire.Errorf(wire.CodeBadRequest, "invalid room name %.128q", name)
		}
	}
	pg.request = peerop.SearchRequest{
		App: p.App, Linearizable: a.Linearizable, Region: s.cfg.Cluster.Region, Reader: reader, Guest: p.Guest, Grants: string(p.Rooms),
		Query: a.Query, Me: me, Since: q.Since, Before: peerop.SearchPosition{TS: q.Until}, Limit: int(min(cmp.Or(a.Limit, admin.DefaultSearchHits), admin.MaxSearchHits)),
	}
	if from.Before != nil && from.Before.Compare(pg.request.Before) < 0 {
		pg.request.Before = *from.Before
	}
	return pg, nil
}
