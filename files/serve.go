package files

import (
	"encoding/json"
	"errors"
	"io"
	"mime"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/starling-im/starling/internal/connlimit"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// The versions of tus that are spoken, and the header that says so.
	tusVersion = "1.0.0"
	tusHeader  = "Tus-Resumable"
	offsetName = "Upload-Offset"
	// busyAgain is when to come again if too much goes on.
	busyAgain = 2 * time.Second
	// Who sends little at a time has all of a part be written again each time. So a request that brings
	// less than littleBytes keeps its place for littleAgain.
	littleBytes = PartBytes / 16
	littleAgain = time.Second
)

// ServeHTTP serves what is below Path. URLs prove who may; so pages of any origin may use them.
func (f *Files) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Access-Control-Allow-Origin", "*")
	h.Set("Access-Control-Expose-Headers", "Upload-Offset, Upload-Length, Tus-Resumable, Tus-Version, Tus-Max-Size, Retry-After")
	h.Set("X-Content-Type-Options", "nosniff")
	if r.Method == http.MethodOptions {
		h.Set("Access-Control-Allow-Methods", "GET, HEAD, PATCH, POST, PUT")
		h.Set("Access-Control-Allow-Headers", "Content-Type, Range, Tus-Resumable, Upload-Offset, "+overrideHeader)
		h.Set("Access-Control-Max-Age", "86400")
		h.Set(tusHeader, tusVersion)
		h.Set("Tus-Version", tusVersion)
		h.Set("Tus-Max-Size", strconv.Itoa(MostBytes))
		w.WriteHeader(http.StatusNoContent)
		return
	}
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(writeWithin))
	kind, signed, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, Path), "/")
	signed, _, _ = strings.Cut(signed, "/")
	l, err := f.verify(kind, signed)
	if kind == toUpload {
		h.Set(tusHeader, tusVersion)
		if err == nil {
			err = checkUploadRequest(w, r)
		}
	}
	if err == nil {
		connlimit.Authenticated(r.Context())
		err = f.cfg.May(room.ID{App: l.App, Room: l.Room}, kind == toUpload)
	}
	switch {
	case err != nil:
	case kind == toUpload && l.Node != f.cfg.Node:
		r.Body = &patient{ReadCloser: r.Body, turn: &turn{conn: http.NewResponseController(w)}}
		f.cfg.Pass(w, r, l.Node)
		return
	case kind == toUpload:
		err = f.serveUpload(w, r, l)
	case r.Method != http.MethodGet && r.Method != http.MethodHead:
		err = badMethod(r)
	default:
		err = f.serveDownload(w, r, l, kind == toThumb)
	}
	if err != nil {
		f.Refuse(w, err)
	}
}

func badMethod(r *http.Request) error {
	return wire.Errorf(wire.CodeUnsupported, "method %s is not allowed for this URL", r.Method)
}

// statuses are those of codes. Of others it is 503 if it may help to try again, else 500.
var statuses = map[string]int{
	wire.CodeBadRequest: http.StatusBadRequest, wire.CodeForbidden: http.StatusForbidden, wire.CodeNotFound: http.StatusNotFound,
	wire.CodeConflict: http.StatusConflict, wire.CodeTooLarge: http.StatusRequestEntityTooLarge, wire.CodeTooMany: http.StatusInsufficientStorage,
	wire.CodeUnsupported: http.StatusMethodNotAllowed, wire.CodeKeyMissing: http.StatusServiceUnavailable, wire.CodeRegion: http.StatusUnavailableForLegalReasons,
	wire.CodeUnauthenticated: http.StatusUnauthorized, wire.CodeTokenExpired: http.StatusUnauthorized,
}

// Refuse answers a request over HTTP with an error, in JSON.
func (f *Files) Refuse(w http.ResponseWriter, err error) {
	e := wire.AsError(err)
	status := statuses[e.Code]
	var tus statusError
	switch {
	case errors.As(err, &tus):
		status = tus.status
	case status == 0 && e.Retryable:
		status = http.StatusServiceUnavailable
	case status == 0:
		status = http.StatusInternalServerError
		f.cfg.Log.Warn("a file request failed", "err", err)
	}
	if e.RetryAfterMs > 0 {
		w.Header().Set("Retry-After", strconv.Itoa(int((e.RetryAfterMs+999)/1000)))
	}
	w.Header().Set("Content-Type", "application/json")
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(writeWithin))
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(e)
}

// serveUpload says how far an upload is, and goes on with it.
func (f *Files) serveUpload(w http.ResponseWriter, r *http.Request, l Signed) error {
	h, conn := w.Header(), http.NewResponseController(w)
	h.Set("Cache-Control", "no-store")
	leave, err := f.uploads.take(r.Context(), l.Share, min(l.Size, PartBytes))
	if err != nil {
		return err
	}
	body := &patient{ReadCloser: r.Body}
	defer func() {
		if r.Method != http.MethodHead && body.came < min(l.Size, littleBytes) {
			time.AfterFunc(littleAgain, leave)
		} else {
			leave()
		}
	}()
	body.turn, err = f.turns.take(r.Context(), l.Parts, conn)
	if err != nil {
		return err
	}
	defer f.turns.done(l.Parts, body.turn)
	offset, err := f.goOn(r, l, body)
	if err != nil {
		return err
	}
	h.Set(offsetName, strconv.FormatInt(offset, 10))
	h.Set("Upload-Length", strconv.FormatInt(l.Size, 10))
	_ = conn.SetWriteDeadline(time.Now().Add(writeWithin))
	if r.Method == http.MethodHead {
		w.WriteHeader(http.StatusOK)
	} else {
		w.WriteHeader(http.StatusNoContent)
	}
	return nil
}

// goOn takes what a request brings, and returns how far the upload is then.
func (f *Files) goOn(r *http.Request, l Signed, body io.Reader) (offset int64, err error) {
	if had, err := f.had(r.Context(), l); had || err != nil {
		return l.Size, err
	}
	u, err := f.stands(r.Context(), l)
	if err != nil {
		return 0, err
	}
	switch r.Method {
	case http.MethodHead:
	case http.MethodPatch:
		if at := r.Header.Get(offsetName); at != strconv.FormatInt(u.offset(), 10) {
			return 0, wire.Errorf(wire.CodeConflict, "the upload is at offset %d, not %q: get the offset with HEAD", u.offset(), at)
		}
		err = u.take(r.Context(), body)
	case http.MethodPut: // from the beginning, which may be there
		if _, err = io.CopyN(io.Discard, body, u.offset()); err == nil {
			err = u.take(r.Context(), body)
		}
	}
	if err == nil && u.offset() == l.Size {
		err = u.finish(r.Context())
	}
	return u.offset(), err
}

// serveDownload serves a file, or the small image of one.
func (f *Files) serveDownload(w http.ResponseWriter, r *http.Request, l Signed, thumb bool) error {
	is, err := f.Record(r.Context(), l.Node, room.ID{App: l.App, Room: l.Room}, l.File)
	if err != nil {
		return err
	}
	h, conn := w.Header(), http.NewResponseController(w)
	c := &content{ctx: r.Context(), files: f, source: f.near(l.Node), record: is}
	c.before = func() { _ = conn.SetWriteDeadline(time.Now().Add(writeWithin)) }
	c.before()
	h.Set("Cache-Control", "private, max-age="+strconv.Itoa(int(URLLife.Seconds())))
	h.Set("Cross-Origin-Resource-Policy", "cross-origin")
	if thumb {
		return f.serveThumb(w, r, c)
	}
	leave, err := f.downloads.take(r.Context(), l.Share, min(is.Size, PartBytes))
	if err != nil {
		return err
	}
	defer leave()
	if strings.Contains(r.Header.Get("Range"), ",") {
		r.Header.Del("Range") // each range would have a part be read, for a byte perhaps
	}
	if err := c.begin(r.Header.Get("Range")); err != nil {
		return unreadable(err)
	}
	if l.Type != "" { // URLs of earlier releases have none
		is.Name, is.Type = l.Name, l.Type
	}
	disposition := "inline"
	if !shown(is.Type) {
		disposition = "attachment"
		h.Set("Content-Security-Policy", "sandbox; default-src 'none'")
	}
	h.Set("Content-Type", servedType(is.Type))
	h.Set("Content-Disposition", mime.FormatMediaType(disposition, map[string]string{"filename": fileName(is.Name)}))
	h.Set("Etag", `"`+is.File+`"`)
	http.ServeContent(w, r, "", time.Time{}, c)
	return nil
}

func (f *Files) serveThumb(w http.ResponseWriter, r *http.Request, c *content) error {
	name := f.part(c.record.Folder, small)
	data, err := c.source.Get(r.Context(), name)
	if err == nil {
		data, err = f.cfg.Open(c.record.App, name, data)
	}
	if err != nil {
		return unreadable(err)
	}
	w.Header().Set("Content-Type", http.DetectContentType(data))
	_, _ = w.Write(data) // to a client that may have gone
	return nil
}

// unreadable says that a file is there, and cannot be read now.
func unreadable(err error) error {
	if wire.Code(err) != "" {
		return err
	}
	return wire.Errorf(wire.CodeUnavailable, "cannot read the file now: %v", err).After(busyAgain)
}
