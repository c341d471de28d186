package attachment

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/files"
	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/internal/core/origin"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// maxForwardSources limits the rooms per store in which a forwarded file is looked up.
	maxForwardSources = 256
	// maxConcurrentSourceReads limits how many of those rooms are read at once.
	maxConcurrentSourceReads = 32
	// forwardTimeout limits how long a message waits for its files.
	forwardTimeout = 8 * time.Second
	// roomReadTimeout limits the wait for a room when a file can be handled without it.
	roomReadTimeout = 2 * time.Second
)

// PreSend returns the step that gives a room the files that a message forwards.
func (s *Service) PreSend() router.Step { return router.Step{Name: "attachment", Plan: s.plan} }

func (s *Service) plan(c room.Command) (router.Plan, error) {
	c.Detail = s.withTags(&c)
	if sender := senderOf(&c); sender.Peer != nil && destination(&c).Room != room.InboxID(c.User) {
		refs := references(c.Type, c.Content, c.Detail)
		if p := sender.Peer; p.Reader() == "" && !sendsForUser(p, &c) && sender.Source == "" || isRestricted(&c) {
			// A backend reads every room, and may be quoting a user's text. Only a file
			// message or an attachment shows that it means to share the file.
			refs = slices.DeleteFunc(refs, func(r reference) bool { return !r.explicit })
		}
		if len(refs) > 0 {
			return s.planLinks(sender, c, refs), nil
		}
	}
	return router.Plan{Command: c}, nil
}

// destination returns the room in which a command's message appears.
func destination(c *room.Command) room.ID {
	if c.Kind == room.Later && c.Detail != nil && c.Detail.Conversation != nil {
		return room.ID{App: c.ID.App, Room: c.Detail.Conversation.Room}
	}
	return c.ID
}

// storedCaller is the Caller of a pending send; see pending.Config.Unrestricted.
type storedCaller interface{ Unrestricted() bool }

// isStored reports whether a command is a pending send.
func isStored(c *room.Command) bool {
	_, ok := c.Caller.(storedCaller)
	return ok
}

// isRestricted reports whether a command is a pending send that may use only its own room's files,
// because the rights of its session are unknown.
func isRestricted(c *room.Command) bool {
	caller, ok := c.Caller.(storedCaller)
	return ok && !caller.Unrestricted()
}

// senderOf returns the session that sent a command, if any, and the source if it is a forward.
func senderOf(c *room.Command) router.Forwarder {
	if p, ok := origin.Peer(c.Caller).(*relay.Peer); ok {
		return router.Forwarder{Peer: p, ActsAs: origin.ActsAs(c.Caller)}
	}
	if isStored(c) {
		return router.Forwarder{Peer: &relay.Peer{App: c.ID.App, User: c.User}}
	}
	forwarder, _ := c.Caller.(router.Forwarder)
	return forwarder
}

// sendsForUser reports whether p is a backend that sends a command as one of its users.
func sendsForUser(p *relay.Peer, c *room.Command) bool { return c.User != p.User || senderOf(c).ActsAs }

// errFilesHidden means that a file was not found during an outage. Its room may well have it.
var errFilesHidden = wire.Errorf(wire.CodeUnavailable, "the nodes or the bucket that may have it are unreachable").After(time.Second)

// errTooManySources means that the sender may have the file from a room that was not examined.
var errTooManySources = wire.Errorf(wire.CodeTooMany, "it is in too many rooms to search them all: forward its message, or upload it again")

// errFileRestricted means that the sender has the file only from rooms that are more restricted.
var errFileRestricted = wire.Errorf(wire.CodeForbidden,
	"its room is restricted to certain regions, and this room is less restricted")

// linkAll gives a room the files of a message, which waits for them up to maxStall. A message with a
// file that the sender cannot read is sent like any other text, and grants no access.
func (s *Service) linkAll(sender router.Forwarder, c room.Command, refs []reference) error {
	ctx, cancel := context.WithTimeout(s.cfg.Tasks.Context(), forwardTimeout)
	defer cancel()
	c.ID = destination(&c)
	for _, ref := range refs {
		switch err := s.link(ctx, *sender.Peer, sender.Source, c, ref); {
		case err == nil:
		case isTransient(err) && (s.cfg.Router.RoomCutOff(c.ID) || s.stalls.allow(c.ID, time.Now())):
			return wire.Errorf(wire.CodeUnavailable, "cannot forward file %s now: %v", ref.ID, err).After(time.Second)
		case !ref.explicit:
		case isTransient(err) && c.Kind != room.Later && (isStored(&c) || err == errFilesHidden) && s.linkLater(sender, c, ref): // an outage must not stop messages
			s.cfg.Log.Warn("sending a message whose attachment cannot be reached", "app", c.ID.App, "err", err)
		case isTransient(err):
			return &wire.Error{Code: wire.CodeUnavailable, Message: "cannot attach file " + ref.ID + ": " + err.Error()}
		case c.Kind == room.Later, err == errFileDeleted, err == errFileAbsent, err == errFileRestricted, !isDenial(err):
			return &wire.Error{Code: wire.Code(err), Message: "cannot attach file " + ref.ID + ": " + wire.AsError(err).Message}
		}
	}
	return nil
}

// isDenial reports whether the sender lacks access to a file or to the room, which then refuses the message itself.
func isDenial(err error) bool {
	return slices.Contains([]string{wire.CodeNotFound, wire.CodeForbidden, wire.CodeDeleted}, wire.Code(err))
}

func isTransient(err error) bool {
	return err != nil && (wire.Code(err) == "" || wire.AsError(err).Retryable)
}

// link makes sure that the room of a message has a file, as an upload of the message's author.
// from is the source of a forwarded message, or "".
func (s *Service) link(ctx context.Context, p relay.Peer, from string, c room.Command, ref reference) error {
	args := peerop.LinkFileArgs{App: c.ID.App, Room: c.ID.Room, FileID: ref.ID, User: authorOf(c.User, c.Detail), Name: ref.Name, Type: ref.Type, After: math.MaxUint64}
	if ref.after != nil {
		args.After = *ref.after
	}
	user := p
	if sendsForUser(&p, &c) { // with that user's access
		user.User, user.ActAs, user.Operator = c.User, false, false
	}
	var r files.Record
	var deleted error // the message would make the room's own copy open again
	found := s.locations(ctx, c.ID, ref.ID, false)
	if loc := bestLocation(found); json.Unmarshal(loc.Record, &r) == nil {
		if !r.Said && s.lostInBucket(ctx, loc.Node, r) {
			return errFileDeleted
		}
		if !s.tracksUploads() || r.HasUpload(args.User, ref.Name) || isRestricted(&c) && c.Kind != room.Later {
			return nil
		}
		reader := user
		if r.HasUpload(p.User, "") {
			reader = p
		}
		switch err := s.checkMayOpen(ctx, reader, c.ID, ref.ID, isStored(&c)); {
		case err == nil:
			if args.Source = c.ID.Room; p.User != args.User && from == "" {
				args.Replaces = p.User
			}
			if err = s.linkAt(ctx, p, loc.Node, args); err == errFileDeleted || s.lostInBucket(ctx, loc.Node, r) {
				return errFileDeleted
			}
			return ifScheduled(c, err)
		case err == errFileDeleted, wire.Code(err) == wire.CodeNotFound && s.vanished(ctx, refOf(r)):
			deleted = errFileDeleted
		case wire.Code(err) != wire.CodeNotFound || isRestricted(&c):
			return ifScheduled(c, err)
		}
		// The file is deleted or below the sender's floor, so it must come from another room.
	}
	p = user
	if from != "" {
		// The author chose the file's ID, so it must not reach a file that only the forwarder can read.
		node, _, err := s.locateRecord(ctx, room.ID{App: c.ID.App, Room: from}, ref.ID)
		if args.Source = from; err != nil {
			return cmp.Or(deleted, err)
		}
		if err := s.checkMayOpen(ctx, p, room.ID{App: c.ID.App, Room: from}, ref.ID, false); err != nil {
			return err
		}
		return s.linkAt(ctx, p, node, args)
	}
	var source peerop.FileRoom
	var err error
	if !isRestricted(&c) {
		source, err = s.findSource(ctx, p, c.ID, ref.ID, isStored(&c))
		if (err == errFilesHidden || err == errTooManySources) && (!ref.explicit || r.File != "") {
			err = nil // only an attachment that the room lacks waits for the bucket
		}
	}
	if source.Room == "" {
		if err = cmp.Or(err, deleted); err == nil && ref.explicit && r.File == "" {
			err = s.checkAbsent(ctx, fileRef{c.ID.App, c.ID.Room, ref.ID}, found, isStored(&c))
		}
		return err
	}
	args.Source = source.Room
	return s.linkAt(ctx, p, source.Node, args)
}

// lostInBucket reports whether a record that was found in the bucket has lost its content. A bucket
// has no locks, so writing the record may have raced with a removal.
func (s *Service) lostInBucket(ctx context.Context, node string, r files.Record) bool {
	if node != "" || s.bucket == nil {
		return false
	}
	_, err := s.bucket.files.Intact(ctx, refOf(r).id(), r.File)
	return errors.Is(err, files.ErrDamaged) || errors.Is(err, fs.ErrNotExist) && s.vanished(ctx, refOf(r))
}

// vanished reports whether a file that a send has just found is now in no store.
func (s *Service) vanished(ctx context.Context, ref fileRef) bool {
	return !slices.ContainsFunc(s.locations(ctx, ref.id(), ref.File, false), func(l peerop.FileLocation) bool { return l.Record != nil || l.Unknown })
}

// ifScheduled returns the error of adding an uploader to a file that the room has. Only a scheduled
// message depends on that: it is found through the inboxes of the uploaders.
func ifScheduled(c room.Command, err error) error {
	if c.Kind != room.Later {
		return nil
	}
	return err
}

// hidesFiles reports whether an outage may cover all copies of one of an app's files.
func (s *Service) hidesFiles(app string) bool {
	c := s.cfg.Cluster
	return s.bucket != nil && !s.bucketUp() || slices.ContainsFunc(c.GroupsOf(app), func(id uint32) bool {
		g, _ := c.State().Group(id)
		otherSite := c.AtSite() && s.spansUplink(g) && g.Region != c.Region // never linked to this one
		return !otherSite && s.cfg.Router.GroupCutOff(id) && !slices.ContainsFunc(replicasOf(g), c.Reachable)
	})
}

// findSource returns a room from which a peer could copy a file to another, or the zero value.
func (s *Service) findSource(
	ctx context.Context, p relay.Peer, to room.ID, file string, stored bool,
) (_ peerop.FileRoom, transient error) {
	args := peerop.LocateFileArgs{App: p.App, FileID: file}
	rooms := query.Gather(ctx, s.cfg.Registry, peerop.FileRooms, args)
	if s.bucketUp() {
		shared, err := roomsInStore(ctx, s.bucket, args)
		if rooms = append(shared, rooms...); err != nil {
			s.cfg.Log.Warn("cannot look up a forwarded file in the bucket", "app", p.App, "err", err)
			transient = errFilesHidden
		}
	} else if s.bucket != nil {
		transient = errFilesHidden
	}
	if transient == nil && mayBeCutShort(rooms) {
		transient = errTooManySources
	}
	var restricted error
	listed := map[string]bool{}
	rooms = slices.DeleteFunc(rooms, func(source peerop.FileRoom) bool {
		repeated := listed[source.Room]
		listed[source.Room] = true
		return repeated || grant.Authorize(p, grant.Query(admin.ShowFile.Name), room.ID{App: p.App, Room: source.Room}) != nil
	})
	for batch := range slices.Chunk(rooms, maxConcurrentSourceReads) {
		errs := make([]error, len(batch))
		var reads sync.WaitGroup
		for i, source := range batch {
			reads.Go(func() { errs[i] = s.checkMayCopy(ctx, p, fileRef{p.App, source.Room, file}, to, stored) })
		}
		reads.Wait()
		if i := slices.Index(errs, nil); i >= 0 {
			return batch[i], nil
		}
		if slices.Contains(errs, error(errFileRestricted)) {
			restricted = errFileRestricted
		}
		if slices.ContainsFunc(errs, func(err error) bool { return isTransient(err) || wire.Code(err) == wire.CodeUnavailable }) { // the cause would name a room that the peer may not know
			transient = wire.Errorf(wire.CodeUnavailable, "a room is unavailable")
		}
	}
	return peerop.FileRoom{}, cmp.Or(transient, restricted)
}

// checkMayCopy returns an error unless a peer may download a file, and the room to may store it.
func (s *Service) checkMayCopy(ctx context.Context, p relay.Peer, ref fileRef, to room.ID, stored bool) error {
	if err := s.checkMayOpen(ctx, p, ref.id(), ref.File, stored); err != nil || ref.id() == to {
		return err
	}
	if allowed, err := s.cfg.Router.MayCopy(ctx, ref.id(), to); allowed || err != nil {
		return err
	}
	return errFileRestricted
}

// mayBeCutShort reports whether a store may have more rooms than it has listed.
func mayBeCutShort(rooms []peerop.FileRoom) bool {
	return slices.ContainsFunc(rooms, func(r peerop.FileRoom) bool { return r.More })
}

func (s *Service) readableHeadSoon(ctx context.Context, p relay.Peer, id room.ID) (uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, roomReadTimeout)
	defer cancel()
	return s.readableHead(ctx, p, id)
}

// linkAt links a file on the node that stores it, if the peer could upload to the room. It lowers
// args.After to the room's head.
func (s *Service) linkAt(ctx context.Context, p relay.Peer, node string, args peerop.LinkFileArgs) (err error) {
	id := room.ID{App: args.App, Room: args.Room}
	if err := grant.Authorize(p, grant.Query(admin.BeginUpload.Name), id); err != nil {
		return wire.Errorf(wire.CodeForbidden, "%v", err)
	}
	head, err := s.readableHeadSoon(ctx, p, id)
	if late := args.After != math.MaxUint64; late && wire.Code(err) == wire.CodeNotFound {
		head, err = args.After, s.checkSent(ctx, args) // the sender may have left the room since
	}
	if err != nil {
		return err
	}
	args.After = min(args.After, head)
	_, err = query.Call(ctx, s.cfg.Registry, cmp.Or(node, s.cfg.Cluster.Node), peerop.LinkFile, args)
	if err != nil && (node == "" || !s.cfg.Cluster.BeyondUplink(node)) && s.vanished(ctx, fileRef{args.App, args.Source, args.FileID}) {
		return errFileDeleted
	}
	return err
}

// fileRooms handles peerop.FileRooms.
func (s *Service) fileRooms(ctx context.Context, _ relay.Peer, a peerop.LocateFileArgs) ([]peerop.FileRoom, error) {
	return roomsInStore(ctx, s.local, a)
}

func roomsInStore(ctx context.Context, st *store, a peerop.LocateFileArgs) ([]peerop.FileRoom, error) {
	rooms, err := st.files.Rooms(ctx, a.App, a.FileID, 2*maxForwardSources) // the result omits some of the records read
	if len(rooms) == 0 {
		return nil, err
	}
	found := make([]peerop.FileRoom, len(rooms))
	for i, name := range rooms {
		found[i] = peerop.FileRoom{Node: st.node, Room: name}
	}
	found = query.Fit(found[:min(len(found), maxForwardSources)])
	found[0].More = len(found) < len(rooms)
	return found, nil
}

// linkFile handles peerop.LinkFile.
func (s *Service) linkFile(ctx context.Context, _ relay.Peer, a peerop.LinkFileArgs) (bool, error) {
	if err := s.checkAccess(room.ID{App: a.App, Room: a.Room}, true); err != nil {
		return false, err
	}
	upload := files.Signed{App: a.App, Room: a.Room, File: a.FileID, User: a.User, Name: a.Name, Type: a.Type, After: a.After}
	err := s.local.files.Link(ctx, a.Source, upload, a.Replaces)
	if err == nil {
		ctx, cancel := context.WithTimeout(ctx, forwardTimeout/2)
		defer cancel()
		// A large file does not hold up its message: the source room's copies protect the content.
		_ = s.replicate(ctx, fetchRequest{fileRef: fileRef{a.App, a.Room, a.FileID}, Replaces: a.Replaces})
	} else if s.bucket != nil && wire.Code(err) == wire.CodeNotFound {
		if err = errFilesHidden; s.bucketUp() {
			err = s.bucket.files.Link(ctx, a.Source, upload, a.Replaces)
		}
	}
	if err != nil && wire.Code(err) == "" {
		err = wire.Errorf(wire.CodeUnavailable, "%v", err).After(time.Second)
	}
	return err == nil, err
}

// tracksUploads is files.Config.TrackUploads.
func (s *Service) tracksUploads() bool { return s.cfg.Cluster.Supports(directory.LevelConsumers) }
