package files

import (
	"context"
	"errors"

	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/room"
)

// source returns a reader for a node's store.
func (f *Files) source(node string) Source {
	if node == f.cfg.Node {
		return f.cfg.Store
	}
	return f.cfg.Far(node)
}

// cachedSource is like source, but caches remote reads. Use it only for parts, whose content never
// changes.
func (f *Files) cachedSource(node string) Source {
	if node == f.cfg.Node && node != "" {
		return f.cfg.Store
	}
	return &cached{f.cfg.Cache, f.source(node)}
}

type cached struct {
	cache  *blob.Cache
	remote Source
}

func (c *cached) Get(ctx context.Context, name string) ([]byte, error) {
	return c.cache.Get(ctx, name, c.remote.Get)
}

// A failover reads a file from one copy, and continues with another one if that fails.
type failover struct {
	files *Files
	id    room.ID
	file  string

	node    string // has the current copy
	copy    *verifier
	others  []string // nodes to try next
	located bool     // others has been looked up

	arriving     PartReader // of the current copy
	arrivingPart int
}

// prepareDownload returns a function that finds the file of a URL, if it may be served. Each step can be a
// round trip, so with Config.ReadAhead they begin at once. The caller must call stop.
func (f *Files) prepareDownload(ctx context.Context, l Signed) (find func() (*failover, error), stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	early := false
	if f.cfg.ReadAhead != nil {
		ctx, early = f.cfg.ReadAhead(ctx, l)
	}
	open := func() (*failover, error) {
		copies, err := f.openDownload(ctx, l.Node, room.ID{App: l.App, Room: l.Room}, l.File)
		if err == nil && f.cfg.MayServe != nil {
			err = f.cfg.MayServe(ctx, l, copies.copy.record)
		}
		return copies, err
	}
	if !early {
		return open, cancel
	}
	var copies *failover
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		copies, err = open()
	}()
	return func() (*failover, error) { <-done; return copies, err }, func() { cancel(); <-done }
}

// openDownload finds a copy of a file: in this store, else in that of node, else anywhere.
func (f *Files) openDownload(ctx context.Context, node string, id room.ID, file string) (*failover, error) {
	o := &failover{files: f, id: id, file: file}
	if node != f.cfg.Node && f.cfg.Locate != nil && o.open(ctx, f.cfg.Node) == nil {
		return o, nil
	}
	if err := o.open(ctx, node); err != nil {
		return o, o.advance(ctx, err)
	}
	return o, nil
}

func (o *failover) open(ctx context.Context, node string) error {
	r, err := o.files.Record(ctx, node, o.id, o.file)
	if err == nil {
		o.use(node, r)
	}
	return err
}

func (o *failover) use(node string, r Record) {
	f, source := o.files, o.files.source(node)
	// After a failure the cache is bypassed, because it may be what is damaged.
	if !o.located && (f.cfg.MayCache == nil || f.cfg.MayCache(o.id)) {
		source = f.cachedSource(node)
	}
	o.node, o.arriving, o.copy = node, nil, &verifier{files: f, node: node, source: source, record: r}
}

// advance moves to the next copy. If there is none, it returns cause or a better explanation.
func (o *failover) advance(ctx context.Context, cause error) (err error) {
	if locate := o.files.cfg.Locate; !o.located && locate != nil && ctx.Err() == nil {
		o.located = true
		if o.others, err = locate(ctx, o.id, o.file); err != nil {
			return err
		}
	}
	for len(o.others) > 0 {
		node := o.others[0]
		if o.others = o.others[1:]; o.open(ctx, node) == nil {
			return nil
		}
	}
	return cause
}

// try calls read until it succeeds with one of the copies.
func (o *failover) try(ctx context.Context, read func() ([]byte, error)) ([]byte, error) {
	for {
		data, err := read()
		if err == nil {
			return data, nil
		}
		if suspect := o.files.cfg.Suspect; suspect != nil && errors.Is(err, ErrDamaged) {
			suspect(o.node, o.copy.record)
		}
		if err := o.advance(ctx, err); err != nil {
			return nil, err
		}
	}
}

// part returns part n, or at least its first need bytes.
func (o *failover) part(ctx context.Context, n, need int) ([]byte, error) {
	return o.try(ctx, func() ([]byte, error) {
		if o.arriving == nil || o.arrivingPart != n {
			o.arriving, o.arrivingPart = o.files.openPart(ctx, o.node, o.copy.record, n), n
		}
		if o.arriving != nil {
			return o.arriving(ctx, need)
		}
		return o.copy.part(ctx, n)
	})
}

func (o *failover) thumbnail(ctx context.Context) ([]byte, error) {
	return o.try(ctx, func() ([]byte, error) { return o.copy.fetchThumbnail(ctx) })
}

// content returns a reader of the file.
func (o *failover) content(ctx context.Context) *content {
	return &content{ctx: ctx, files: o.files, record: o.copy.record, copies: o}
}
