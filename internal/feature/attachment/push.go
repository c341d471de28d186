package attachment

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/files"
	"github.com/starling-im/starling/wire"
)

// A fetch reads the record, the content and the record again, which makes four round trips while the uploader
// waits. A push is a fetchRequest that brings these objects along. The receiver checks and stores them as in
// any fetch, and reads from the sender whatever is missing.
//
// The body is a list of fields, each after its length in four bytes: the request as JSON, and then the name and
// the stored bytes of each object. The record comes last, and is read only when the content has been sent. Like
// the second read of a fetch, that notices a file that was erased during the transfer.

const (
	// maxPushBytes limits the content in a push. The receiver holds it in memory, for up to
	// maxFetchesPerNode files of each sender.
	maxPushBytes = 512 << 10
	// pushedRecordLife is how long a receiver uses a pushed record. If it is slower, it reads the record again,
	// so an erasure goes unnoticed for about as long as on the record's way from the sender.
	pushedRecordLife = 100 * time.Millisecond
	fieldHeaderBytes = 4
)

var errBadPush = wire.Errorf(wire.CodeBadRequest, "the pushed file is truncated or malformed")

// mayPush reports whether a fetchRequest can be sent with its objects. Across an uplink, the gateways transfer
// each part once for all replicas.
func (s *Service) mayPush(node string, req fetchRequest) bool {
	c := s.cfg.Cluster
	return req.located && req.From == s.local.node && node != s.local.node && c.Supports(directory.LevelRelease07) &&
		c.Reachable(node) && !c.BeyondUplink(node) && s.mayStore(node, s.likelyGroup(req.id()))
}

// push sends a fetchRequest for a file in this node's folder.
func (s *Service) push(ctx context.Context, node string, req fetchRequest) (outcome, error) {
	r, err := s.files.Record(ctx, s.local.node, req.id(), req.File)
	if err != nil {
		return "", err
	}
	content, record := s.files.Objects(r)
	if !req.withContent || r.Size > maxPushBytes {
		content = nil
	}
	text, _ := json.Marshal(req) // strings and numbers cannot fail
	call, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+nodeHost(node)+pushPath, nil)
	if err != nil {
		return "", err
	}
	call.GetBody = func() (io.ReadCloser, error) {
		body := &pushBody{ctx: ctx, store: s.local.objects, names: slices.Concat(content, []string{record})}
		body.unread.Write(appendField(nil, text))
		return pacedBody{io.NopCloser(body), s.pacer.waiter(ctx)}, nil
	}
	call.Body, _ = call.GetBody() // it cannot fail
	return roundTrip[outcome](s, call)
}

// A pushBody reads each object from the store when its turn comes.
type pushBody struct {
	ctx    context.Context
	store  files.Source
	names  []string // yet to be read
	unread bytes.Buffer
}

func (b *pushBody) Read(p []byte) (int, error) {
	for ; b.unread.Len() == 0 && len(b.names) > 0; b.names = b.names[1:] {
		// The receiver asks for an object that is left out, and so learns of an error.
		if data, err := b.store.Get(b.ctx, b.names[0]); err == nil && len(data) <= 2*maxPushBytes {
			b.unread.Write(appendField(appendField(nil, []byte(b.names[0])), data))
		}
	}
	return b.unread.Read(p)
}

func appendField(b, field []byte) []byte {
	return append(binary.BigEndian.AppendUint32(b, uint32(len(field))), field...)
}

// servePush handles a push.
func (s *Service) servePush(w http.ResponseWriter, r *http.Request) {
	req, objects, err := readPush(http.MaxBytesReader(w, r.Body, maxCallBytes))
	var result outcome
	if err == nil {
		_, record := s.files.Objects(files.Record{App: req.App, Room: req.Room, File: req.File})
		req.pushed = &pushedSource{objects: objects, record: record, received: time.Now(), sender: s.source(req.From)}
		result, err = s.fetch(r.Context(), req)
	}
	respond(w, result, err)
}

// readPush decodes the body of a push.
func readPush(body io.Reader) (req fetchRequest, objects map[string][]byte, _ error) {
	rest, err := io.ReadAll(body)
	if err != nil {
		return req, nil, err
	}
	var fields [][]byte
	for len(rest) >= fieldHeaderBytes && int64(binary.BigEndian.Uint32(rest)) <= int64(len(rest)-fieldHeaderBytes) {
		end := fieldHeaderBytes + int(binary.BigEndian.Uint32(rest))
		fields, rest = append(fields, rest[fieldHeaderBytes:end:end]), rest[end:]
	}
	if len(rest) > 0 || len(fields)%2 == 0 || json.Unmarshal(fields[0], &req) != nil {
		return req, nil, errBadPush
	}
	objects = map[string][]byte{}
	for i := 1; i < len(fields); i += 2 {
		objects[string(fields[i])] = fields[i+1]
	}
	return req, objects, nil
}

// A pushedSource is the store of a node that has pushed some of its objects. It is for one goroutine.
type pushedSource struct {
	objects  map[string][]byte
	record   string // the name of the only object that can change
	received time.Time
	sender   files.Source
}

// Get implements files.Source.
func (p *pushedSource) Get(ctx context.Context, name string) ([]byte, error) {
	if time.Since(p.received) > pushedRecordLife {
		delete(p.objects, p.record)
	}
	if data, ok := p.objects[name]; ok {
		return bytes.Clone(data), nil // the caller owns the result
	}
	delete(p.objects, p.record) // it would be older than the transfer that follows
	return p.sender.Get(ctx, name)
}
