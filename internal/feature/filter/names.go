package filter

import (
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/feature/filter/wordfilter"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// CheckNames applies the filters to the names that a command shows to other users. A masked name
// would be another name, so every filter rejects.
func (p *Policy) CheckNames(c *room.Command) error {
	if p.Empty() || c.Options&room.RetryOnly != 0 || c.Detail.Imported() {
		return nil
	}
	d := c.Detail
	switch {
	case c.Kind == room.React && d != nil && !d.Undo && c.Rank != room.Owner:
		return p.CheckName("reaction", d.Key)
	case c.Rank == room.Owner && !room.OfMesh(c.User):
		return nil
	case c.Kind == room.Create && !router.FromBackend(c):
		if err := p.CheckName("room ID", c.ID.Room); err != nil {
			return err
		}
	case c.Kind == room.Set && d != nil && c.Content != "" && !room.IsRule(d.Key) && d.Key != room.SettingHistory:
		if err := p.CheckName("setting's name", d.Key); err != nil {
			return err
		}
	}
	return p.CheckName("type", c.Type)
}

// standardNames are the types and settings that the SDKs use, whatever an app's lists contain.
var standardNames = map[string]bool{
	"": true, "text": true, "markdown": true, "file": true, "title": true, "picture": true, room.SettingArchived: true,
}

// CheckName returns an error if a filter matches a name that is not a hash or a UUID.
func (p *Policy) CheckName(what, name string) error {
	if standardNames[name] {
		return nil
	}
	masked, err := wordfilter.MapText("text", name, p.Text)
	if wire.Code(err) == wire.CodeRejected || err == nil && masked != name {
		return wire.Errorf(wire.CodeRejected, "this %s contains a word or link that the app's filter blocks", what).
			WithReason(wire.ReasonFiltered)
	}
	return err
}
