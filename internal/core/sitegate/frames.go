package sitegate

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// direction says who sends a request.
type direction uint8

const (
	fromSite direction = 1 << iota
	toSite
	bothWays = fromSite | toSite
)

// Receive implements peer.Gate.
func (g *Gate) Receive(node string, f *wire.Frame) error {
	s := g.scopeOf(node)
	err := s.checkFrame(f, fromSite)
	if err == nil {
		err = g.checkRelease(node, f, fromSite)
	}
	if err == nil {
		err = g.checkLimited(s, f, fromSite)
	}
	if err == nil {
		return g.limitChanges(s.site.Name, f.GetQuery())
	}
	if g.audit(node, describe(f), err) == errOtherApp && g.cfg.Cluster.Copy().Recovered() { // a final error would discard pending sends
		return wire.Errorf(wire.CodeStale, "the site does not have this app, or a recovery of the directory has lost it").After(cluster.RetryDelay)
	}
	return err
}

// audit counts and logs err if it is a refusal, and returns it.
func (g *Gate) audit(node, request string, err error) error {
	if wire.Code(err) == wire.CodeForbidden {
		a := g.account(g.siteOf(node))
		a.refused.Add(1)
		a.logging.Do(func() { g.cfg.Log.Warn("audit: refused a request of a site", "peer", node, "request", request) })
	}
	return err
}

// Send implements peer.Gate.
func (g *Gate) Send(node string, f *wire.Frame) error {
	s := g.scopeOf(node)
	err := s.checkFrame(f, toSite)
	if err == nil {
		err = g.checkLimited(s, f, toSite)
	}
	if err == nil {
		return g.checkRelease(node, f, toSite)
	}
	if wire.Code(err) == wire.CodeForbidden {
		return wire.Errorf(wire.CodeForbidden, "node %s belongs to a site, which is not trusted with this %s request", node, describe(f))
	}
	return err
}

type askFunc = func(ctx context.Context, node string, f *wire.Frame) (*wire.Frame, error)

// WithoutRefused returns a form of ask with which a site node does not send the operations that are
// closed to sites. Commands such as status would otherwise raise alarms in the other nodes' logs.
func (g *Gate) WithoutRefused(ask askFunc) askFunc {
	return func(ctx context.Context, node string, f *wire.Frame) (*wire.Frame, error) {
		what := f.GetQuery().GetWhat()
		own, _ := g.cfg.Cluster.State().Site(g.cfg.Cluster.Region)
		if _, trusted := g.Trusts(node); !trusted && (rules[what].directions&fromSite == 0 || own.Limited && limitedRules[what].fromSite == nil) {
			g.cfg.Log.Debug("this site is not trusted with an operation", "peer", node, "request", describe(f))
			return nil, errRefused
		}
		return ask(ctx, node, f)
	}
}

func describe(f *wire.Frame) string {
	if q := f.GetQuery(); q != nil {
		return fmt.Sprintf("%.64s", q.What)
	}
	return strings.TrimPrefix(fmt.Sprintf("%T", f.Body), "*wire.Frame_")
}

func (s scope) checkFrame(f *wire.Frame, d direction) error {
	if s.lockedOut() { // retryable, because the site's groups may be recovered elsewhere
		return wire.Errorf(wire.CodeUnavailable, "node %s was removed from the cluster", s.node).After(cluster.RetryDelay)
	}
	switch b := f.Body.(type) {
	case *wire.Frame_Ping, *wire.Frame_Compression, *wire.Frame_Unfollow:
		return nil
	case *wire.Frame_Query:
		r, listed := rules[b.Query.GetWhat()]
		return allowIf(listed && r.directions&d != 0 && r.request(s, b.Query, d))
	case *wire.Frame_Propose:
		return s.checkProposal(b.Propose, d)
	case *wire.Frame_Follow:
		return s.checkApp(b.Follow.GetApp())
	case *wire.Frame_History:
		if err := s.checkApp(b.History.GetApp()); err != nil {
			return err
		}
		return allowIf(b.History.Group == nil || s.reaches(b.History.App, *b.History.Group))
	case *wire.Frame_Aggregate:
		return s.checkApp(b.Aggregate.GetApp())
	case *wire.Frame_Append:
		return s.checkApp(b.Append.GetApp())
	case *wire.Frame_ReadStream:
		return s.checkApp(b.ReadStream.GetApp())
	case *wire.Frame_CancelStream:
		return s.checkApp(b.CancelStream.GetApp())
	case *wire.Frame_Copy:
		c := b.Copy
		s.hideCursor(c)
		return allowIf(d == toSite && s.hasGroup(c.GetGroup()) && !slices.ContainsFunc(c.Parts, s.foreignPart))
	}
	return errRefused
}

// hideCursor replaces a position in an export that names another app by an equivalent one.
func (s scope) hideCursor(c *wire.Copy) {
	if next, own := slices.BinarySearch(s.site.Apps, c.GetApp()); !own && c.GetApp() != "" {
		if c.App, c.Room = string(utf8.MaxRune), ""; next < len(s.site.Apps) {
			c.App = s.site.Apps[next]
		}
	}
}

func (s scope) foreignPart(p *wire.Part) bool { return !s.hasApp(p.GetApp()) }

// checkProposal allows the commands that affect one room of the site's apps. The others affect a
// whole group, and so are allowed only towards the site's own groups.
func (s scope) checkProposal(p *wire.Propose, d direction) error {
	_, _, logged := room.CutSigner(p.GetCommand())
	c, err := room.DecodeCommand(p.GetCommand())
	if err != nil || !room.Applicable(logged) || d == toSite && !s.hasGroup(p.Group) {
		return errRefused
	}
	if d == toSite && c.ID.App == directory.SystemApp {
		return allowIf(c.Kind == room.Scrub || c.Kind == room.Renew)
	}
	if err := s.checkApp(c.ID.App); err != nil || d == toSite {
		return err
	}
	if !s.reaches(c.ID.App, p.Group) {
		return errRefused
	}
	switch c.Kind {
	case room.Claim: // the group then refuses new rooms of all apps under any lower placement
		if c.Placement > s.state.Placement() {
			return wire.Errorf(wire.CodeStale, "placement %d is not in this node's directory yet", c.Placement).After(cluster.RetryDelay)
		}
		return nil
	case room.Elsewhere, room.Adopt, room.Arrive, room.Depart, room.Forget, room.Remove, room.Deliver, room.Reseal:
		return allowIf(!c.RemovesApp())
	}
	return allowIf(c.Kind < room.Claim) // the kinds that append an event
}

// Answer implements peer.Gate.
func (g *Gate) Answer(node string, request, answer *wire.Frame) error {
	if s := g.scopeOf(node); !s.checkAnswer(request, answer) || !g.checkLimitedAnswer(s, request, answer) {
		return wire.Errorf(wire.CodeUnavailable, "the site node %s gave an invalid answer to a %s request", node, describe(request)).After(cluster.RetryDelay)
	}
	return nil
}

func (s scope) checkAnswer(request, answer *wire.Frame) bool {
	if s.lockedOut() {
		return false
	}
	switch b := answer.Body.(type) {
	case *wire.Frame_Answer:
		r, listed := rules[request.GetQuery().GetWhat()]
		return listed && (r.answer == nil || r.answer(s, b.Answer))
	case *wire.Frame_Parts: // a backup would restore them
		return request.GetCopy() != nil && !slices.ContainsFunc(b.Parts.GetParts(), s.foreignPart)
	case *wire.Frame_Ack:
		return request.GetPropose() != nil && b.Ack.GetLevel() != wire.AckLevel_ACK_LEVEL_ACCEPTED
	case *wire.Frame_Page:
		return request.GetHistory() != nil
	case *wire.Frame_Followed:
		return request.GetFollow() != nil
	case *wire.Frame_Appended:
		return request.GetAppend() != nil || request.GetCancelStream() != nil
	case *wire.Frame_Delta:
		return request.GetReadStream() != nil
	case *wire.Frame_Pong:
		return request.GetPing() != nil
	}
	return false
}
