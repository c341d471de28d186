package attachment

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/files"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// maxLateLinks limits the attachments of sent messages for which a node awaits the end of an outage.
	maxLateLinks = 4096
	// minLateAttempts is how often a file is sought before it counts as absent. A node that has just
	// started cannot tell that from an outage.
	minLateAttempts = 8
	// lateLinkVersion is the format of a stored lateLink. A node does not act on a later one.
	lateLinkVersion = 1
)

// A lateLink holds the arguments of link for a message that was sent while its file was unreachable.
type lateLink struct {
	Version int `json:"version"`

	Peer   relay.Peer    `json:"peer"`
	AppID  string        `json:"app_id"`
	Room   string        `json:"room"`
	User   string        `json:"user"`
	Source string        `json:"source,omitzero"`
	Origin *room.Forward `json:"origin,omitzero"`
	File   reference     `json:"file"`
	After  uint64        `json:"after"`
	Sent   int64         `json:"sent"` // in Unix milliseconds
	// Stored and Restricted are the results of isStored and isRestricted.
	Stored     bool `json:"stored,omitzero"`
	Restricted bool `json:"restricted,omitzero"`
}

// Unrestricted implements storedCaller.
func (l lateLink) Unrestricted() bool { return !l.Restricted }

// lateLinks stores each lateLink as an object below lateFolder, encrypted with its app's key.
type lateLinks struct {
	folder  guardedFolder
	atStart []blob.Listed
	count   atomic.Int32
	mu      sync.Mutex // orders deletions and re-encryption
}

func (l *lateLinks) open(dir string) (err error) {
	l.folder.Folder = blob.Folder(dir)
	l.atStart, err = l.folder.List(context.Background(), "")
	l.count.Store(int32(len(l.atStart)))
	return err
}

// remove deletes one object, or all of a folder.
func (l *lateLinks) remove(name string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	all, err := l.folder.List(context.Background(), name)
	for _, object := range all {
		err = errors.Join(err, l.folder.Delete(context.Background(), object.Name))
	}
	return err
}

func lateAppFolder(app appIdentity) string { return fmt.Sprintf("%x-%x", app.name, app.id) }

func (s *Service) lateFolder(app, user string) string {
	return path.Join(lateAppFolder(appIdentity{app, s.appID(app)}), fmt.Sprint(s.markOf(fileRef{App: app, Room: room.InboxID(user)}, 0)))
}

func (s *Service) saveLateLink(ctx context.Context, app, name string, l lateLink) error {
	l.Version = lateLinkVersion
	text, _ := json.Marshal(l) // strings and numbers cannot fail
	return s.writeLateObject(ctx, app, name, text)
}

func (s *Service) writeLateObject(ctx context.Context, app, name string, text []byte) error {
	data, err := s.cfg.Keys.EncryptData(app, name, text)
	if err != nil {
		return err
	}
	return s.lateLinks.folder.Put(ctx, name, data)
}

// readLateObject returns fs.ErrNotExist for an object that is missing or damaged.
func (s *Service) readLateObject(ctx context.Context, app, name string) ([]byte, error) {
	data, err := s.lateLinks.folder.Folder.Get(ctx, name)
	if err == nil {
		data, err = s.cfg.Keys.DecryptData(app, name, data)
	}
	if wire.Code(err) == wire.CodeInternal || err == nil && !json.Valid(data) {
		err = fs.ErrNotExist
	}
	return data, err
}

func (s *Service) loadLateLink(ctx context.Context, app, name string) (l lateLink, _ error) {
	text, err := s.readLateObject(ctx, app, name)
	if err == nil {
		err = json.Unmarshal(text, &l)
	}
	if err == nil && l.Version > lateLinkVersion {
		err = errors.ErrUnsupported
	}
	return l, err
}

// lateObjectExpired limits the life of an object that cannot be read, as when its key is gone.
func (s *Service) lateObjectExpired(ctx context.Context, name string) bool {
	found, _ := s.lateLinks.folder.List(ctx, name) // the next attempt repeats it
	return len(found) == 1 && s.age(found[0].Changed.UnixMilli()) > maxSilentWait
}

func (s *Service) reencryptLateLinks(ctx context.Context, app string) error {
	s.lateLinks.mu.Lock()
	defer s.lateLinks.mu.Unlock()
	all, err := s.lateLinks.folder.List(ctx, lateAppFolder(appIdentity{app, s.appID(app)}))
	for _, object := range all {
		text, err := s.readLateObject(ctx, app, object.Name)
		if err == nil {
			err = s.writeLateObject(ctx, app, object.Name, text)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return err
}

// linkLater retries link for a message that is sent although its file is unreachable, for up to
// maxSilentWait and across restarts. It reports false if too many files are waiting, or the disk fails.
// The message never gets the file if this node is removed, or the sender loses access to it, meanwhile.
func (s *Service) linkLater(sender router.Forwarder, c room.Command, ref reference) bool {
	if s.lateLinks.count.Add(1) > maxLateLinks {
		s.lateLinks.count.Add(-1)
		return false
	}
	ctx, name := s.cfg.Tasks.Context(), path.Join(s.lateFolder(c.ID.App, c.User), rand.Text())
	l := lateLink{
		Peer: *sender.Peer, AppID: s.appID(c.ID.App), Room: c.ID.Room, User: c.User, Source: sender.Source, File: ref,
		Sent: s.cfg.Cluster.Now().UnixMilli(), Stored: isStored(&c), Restricted: isRestricted(&c),
	}
	if sender.ActsAs && c.User == l.Peer.User { // the record could not tell that user from the backend
		l.Peer.ActAs, l.Peer.Operator = false, false
	}
	if c.Detail != nil {
		l.Origin = c.Detail.Forward
	}
	if !s.cfg.Cluster.MayStoreHere(s.cfg.Router.LikelyGroup(c.ID)) { // this disk must not hold the room's content
		l.File = reference{ID: ref.ID}
	}
	l.After, _ = s.readableHeadSoon(ctx, l.Peer, c.ID) // after a failure, the search for the message starts at 0
	if err := s.saveLateLink(ctx, c.ID.App, name, l); err != nil {
		s.cfg.Log.Warn("cannot record an unreachable attachment", "app", c.ID.App, "err", err)
		s.lateLinks.count.Add(-1)
		return false
	}
	s.cfg.Tasks.Go(func() { s.retryLink(ctx, name) })
	return true
}

// retryLink works on a stored lateLink until it is done or ctx ends.
func (s *Service) retryLink(ctx context.Context, name string) {
	defer s.lateLinks.count.Add(-1)
	for n := 0; ctx.Err() == nil; n++ {
		backoff.Sleep(ctx, backoff.Exponential(time.Second, maxPassInterval, n))
		if ctx.Err() == nil && s.tryLink(ctx, name, n+1 >= minLateAttempts) && ctx.Err() == nil && s.lateLinks.remove(name) == nil {
			return
		}
	}
}

func (s *Service) tryLink(ctx context.Context, name string, mayGiveUp bool) (done bool) {
	ctx, cancel := context.WithTimeout(ctx, forwardTimeout)
	defer cancel()
	prefix, _, _ := strings.Cut(name, "-")
	app, _ := hex.DecodeString(prefix) // see lateAppFolder
	l, err := s.loadLateLink(ctx, string(app), name)
	c := room.Command{ID: room.ID{App: string(app), Room: l.Room}}
	switch {
	case err != nil:
		return errors.Is(err, fs.ErrNotExist) || s.lateObjectExpired(ctx, name)
	case !s.appExists(appIdentity{c.ID.App, l.AppID}):
		return mayGiveUp
	case s.age(l.Sent) > maxSilentWait, s.erased(ctx, c.ID.App, l.User, l.Sent):
		return true
	case l.Stored:
		c.Caller = l
	}
	c.User, c.Detail = l.User, &room.Detail{Forward: l.Origin}
	l.File.explicit, l.File.after = true, &l.After
	if err := s.link(ctx, l.Peer, l.Source, c, l.File); isTransient(err) || wire.Code(err) == wire.CodeUnavailable {
		return false
	}
	return mayGiveUp || s.locate(ctx, c.ID, l.File.ID).Record != nil
}

// checkSent returns an error unless a room has the message of a lateLink.
func (s *Service) checkSent(ctx context.Context, a peerop.LinkFileArgs) error {
	r := files.Record{App: a.App, Room: a.Room, File: a.FileID, User: a.User, Name: a.Name, After: a.After}
	found, err := s.findUpload(ctx, r, r.AllUploads()[0])
	if err == nil && found.Seq == 0 {
		return errNoFile(refOf(r).id(), r.File)
	}
	return err
}
