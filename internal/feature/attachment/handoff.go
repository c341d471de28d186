package attachment

import (
	"cmp"
	"context"

	"github.com/starling-im/starling/files"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// handoffKey identifies what was copied, and where to.
type handoffKey struct{ node, object string }

// HandOff copies the local attachments to other nodes during decommissioning. It
// skips the objects that an earlier call has copied. Calls must not overlap.
func (s *Service) HandOff(ctx context.Context) error {
	if s.replicated() {
		pass := s.newRepairPass(s.local)
		pass.leaving = true
		err := s.files.Walk(ctx, s.appNames(), func(batch []files.Record) { pass.visit(ctx, batch) })
		return cmp.Or(err, pass.err())
	}
	return s.files.Each(ctx, s.appNames(), func(r files.Record, objects []string) error {
		target, err := s.handoffTarget(room.ID{App: r.App, Room: r.Room})
		if err != nil {
			return err
		}
		for _, name := range objects {
			key := handoffKey{target, name}
			if s.handedOff[key] {
				continue
			}
			data, err := s.local.objects.Get(ctx, name)
			if err != nil {
				return err
			}
			if err := (remoteStore{s.transport, target}).Put(ctx, name, data); err != nil {
				return err
			}
			s.handedOff[key] = true
		}
		return nil
	})
}

// handoffTarget returns the node that takes over the files of a room: one in this
// region if possible, or else one in a region that the room's data may enter.
func (s *Service) handoffTarget(id room.ID) (string, error) {
	c, group := s.cfg.Cluster, s.cfg.Router.LikelyGroup(id)
	target := ""
	for _, site := range c.Sites() {
		node, _ := c.State().Node(site.Node)
		if site.Node == c.Node || node.Leaving || !c.Reachable(site.Node) || c.Draining(site.Node) || !c.AllowsTransit(id, group, site.Region) {
			continue
		}
		if target = site.Node; site.Region == c.Region {
			break
		}
	}
	if target == "" {
		return "", wire.Errorf(wire.CodeUnavailable, "no other node can take over the files of room %q", id.Room)
	}
	return target, nil
}
