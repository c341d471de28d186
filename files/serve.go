package files

import (
	"context"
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
	// The supported tus version, and tus header names.
	tusVersion = "1.0.0"
	tusHeader  = "Tus-Resumable"
	offsetName = "Upload-Offset"
	// busyRetryDelay is the retry delay suggested to clients under overload.
	busyRetryDelay = 2 * time.Second
	// Every request rewrites the whole current part. To limit this write amplification, a request
	// with fewer than smallWriteBytes holds its memory reservation for an extra smallWritePenalty.
	smallWriteBytes   = PartBytes / 16
	smallWritePenalty = time.Second
)

// ServeHTTP serves uploads, downloads and thumbnails under Path. The signed URL is the only
// credential, so requests from any origin are allowed.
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
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(writeTimeout))
	kind, signed, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, Path), "/")
	signed, _, _ = strings.Cut(signed, "/")
	l, err := f.verify(kind, signed)
	if kind == toUpload {
		h.Set(tusHeader, tusVersion)
		if err == nil {
			err = checkUploadRequest(w, r)
		}
	}
	var find func() (*failover, error)
	if err == nil && kind != toUpload {
		var stop func()
		find, stop = f.prepareDownload(r.Context(), l)
		defer stop()
	}
	if err == nil {
		err = f.authorize(r.Context(), l, kind == toUpload)
	}
	if err == nil {
		var stop func()
		w, stop = f.watch(w, r, l, kind == toUpload)
		defer stop()
		connlimit.Authenticated(r.Context())
		err = f.cfg.May(room.ID{App: l.App, Room: l.Room}, kind == toUpload)
	}
	switch {
	case err != nil:
	case kind == toUpload:
		err = f.routeUpload(w, r, l)
	case r.Method != http.MethodGet && r.Method != http.MethodHead:
		err = badMethod(r)
	default:
		err = f.serveDownload(w, r, l, kind == toThumb, find)
	}
	if err != nil {
		f.Refuse(w, err)
	}
}

func badMethod(r *http.Request) error {
	return wire.Errorf(wire.CodeUnsupported, "method %s is not allowed for this URL", r.Method)
}

// statuses maps error codes to HTTP statuses. Other codes get 503 if they are retryable, and 500
// otherwise.
var statuses = map[string]int{
	wire.CodeBadRequest: http.StatusBadRequest, wire.CodeForbidden: http.StatusForbidden, wire.CodeNotFound: http.StatusNotFound,
	wire.CodeConflict: http.StatusConflict, wire.CodeTooLarge: http.StatusRequestEntityTooLarge, wire.CodeTooMany: http.StatusInsufficientStorage,
	wire.CodeUnsupported: http.StatusMethodNotAllowed, wire.CodeKeyMissing: http.StatusServiceUnavailable, wire.CodeRegion: http.StatusUnavailableForLegalReasons,
	wire.CodeUnauthenticated: http.StatusUnauthorized, wire.CodeTokenExpired: http.StatusUnauthorized,
}

// Refuse writes err as a JSON error response with the matching HTTP status.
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
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("Content-Type", "application/json")
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(writeTimeout))
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(e)
}

// routeUpload hands an upload request to the store that receives the file.
func (f *Files) routeUpload(w http.ResponseWriter, r *http.Request, l Signed) error {
	to, node := f, l.Node
	if f.cfg.Route != nil {
		to, node = f.cfg.Route(l)
	} else if node != f.cfg.Node {
		to = nil
	}
	if to == nil {
		r.Body = &deadlineReader{ReadCloser: r.Body, lease: &uploadLease{conn: http.NewResponseController(w)}}
		f.cfg.Pass(w, r, node)
		return nil
	}
	err := to.serveUpload(w, r, l)
	if err == nil || to == f || wire.Code(err) != "" {
		return err
	}
	ctx, cancel := context.WithTimeout(r.Context(), busyRetryDelay)
	defer cancel()
	if to.Ping(ctx) != nil { // the shared store has become unreachable, so the next attempt takes another route
		return wire.Errorf(wire.CodeUnavailable, "cannot store the file now: %v", err).After(busyRetryDelay)
	}
	return err
}

// serveUpload stores the request's data, if any, and responds with the upload offset.
func (f *Files) serveUpload(w http.ResponseWriter, r *http.Request, l Signed) error {
	h, conn := w.Header(), http.NewResponseController(w)
	h.Set("Cache-Control", "no-store")
	offset, err := f.receiveRequest(conn, r, l)
	if err == nil && offset == l.Size && f.cfg.Replicate != nil {
		timeout := replicateTimeout
		if f.cfg.SlowCopies != nil && f.cfg.SlowCopies(room.ID{App: l.App, Room: l.Room}) {
			timeout = UploadLife
		}
		ctx, cancel := context.WithTimeout(r.Context(), timeout)
		defer cancel()
		until := time.Now().Add(timeout + writeTimeout) // the expiry of a deadline would cancel the request
		_, _ = conn.SetReadDeadline(until), conn.SetWriteDeadline(until)
		err = f.cfg.Replicate(ctx, l)
	}
	if err != nil {
		return err
	}
	h.Set(offsetName, strconv.FormatInt(offset, 10))
	h.Set("Upload-Length", strconv.FormatInt(l.Size, 10))
	_ = conn.SetWriteDeadline(time.Now().Add(writeTimeout))
	if r.Method == http.MethodHead {
		w.WriteHeader(http.StatusOK)
	} else {
		w.WriteHeader(http.StatusNoContent)
	}
	return nil
}

// receiveRequest reserves memory and the upload's lease for continueUpload.
func (f *Files) receiveRequest(conn *http.ResponseController, r *http.Request, l Signed) (offset int64, _ error) {
	release, err := f.uploads.acquire(r.Context(), l.Share, min(l.Size, PartBytes))
	if err != nil {
		return 0, err
	}
	body := &deadlineReader{ReadCloser: r.Body}
	defer func() {
		if r.Method != http.MethodHead && body.received < min(l.Size, smallWriteBytes) {
			time.AfterFunc(smallWritePenalty, release)
		} else {
			release()
		}
	}()
	body.lease, err = f.leases.acquire(r.Context(), l.Parts, conn)
	if err != nil {
		return 0, err
	}
	defer f.leases.release(l.Parts, body.lease)
	return f.continueUpload(r, l, body)
}

// continueUpload appends the request body to an upload and returns the new offset.
func (f *Files) continueUpload(r *http.Request, l Signed, body io.Reader) (offset int64, err error) {
	if had, err := f.reuseExisting(r.Context(), l); had || err != nil {
		return l.Size, err
	}
	u, err := f.loadUpload(r.Context(), l)
	if err != nil {
		return 0, err
	}
	switch r.Method {
	case http.MethodHead:
	case http.MethodPatch:
		if at := r.Header.Get(offsetName); at != strconv.FormatInt(u.offset(), 10) {
			return 0, wire.Errorf(wire.CodeConflict, "the upload is at offset %d, not %q: get the offset with HEAD", u.offset(), at)
		}
		err = u.receive(r.Context(), body)
	case http.MethodPut: // starts at offset 0, so skip the bytes already stored
		if _, err = io.CopyN(io.Discard, body, u.offset()); err == nil {
			err = u.receive(r.Context(), body)
		}
	}
	if err == nil && u.offset() == l.Size {
		err = u.finish(r.Context())
	}
	return u.offset(), err
}

// serveDownload serves a file or its thumbnail.
func (f *Files) serveDownload(
	w http.ResponseWriter, r *http.Request, l Signed, thumb bool, find func() (*failover, error),
) error {
	copies, err := find()
	if err != nil {
		return err
	}
	h, conn := w.Header(), http.NewResponseController(w)
	c, record := copies.content(r.Context()), copies.copy.record
	_ = conn.SetWriteDeadline(time.Time{}) // a wait for the store is not the client's fault
	defer func() { _ = conn.SetWriteDeadline(time.Now().Add(writeTimeout)) }()
	w = deadlineWriter{w}
	h.Set("Cache-Control", "private, max-age="+strconv.Itoa(int(URLLife.Seconds())))
	h.Set("Cross-Origin-Resource-Policy", "cross-origin")
	if thumb {
		return f.serveThumb(w, r, c)
	}
	release, err := f.downloads.acquire(r.Context(), l.Share, min(record.Size, PartBytes))
	if err != nil {
		return err
	}
	defer release()
	if strings.Contains(r.Header.Get("Range"), ",") {
		r.Header.Del("Range") // each range could cost reading a whole part for a single byte
	}
	if err := c.prefetch(r.Header.Get("Range")); err != nil {
		return unreadable(err)
	}
	if l.Type != "" { // URLs of earlier releases have none
		record.Name, record.Type = l.Name, l.Type
	}
	disposition := "inline"
	if !safeInline(record.Type) {
		disposition = "attachment"
		h.Set("Content-Security-Policy", "sandbox; default-src 'none'")
	}
	h.Set("Content-Type", servedType(record.Type))
	h.Set("Content-Disposition", mime.FormatMediaType(disposition, map[string]string{"filename": fileName(record.Name)}))
	h.Set("Etag", `"`+record.File+`"`)
	http.ServeContent(w, r, "", time.Time{}, c)
	return nil
}

func (f *Files) serveThumb(w http.ResponseWriter, r *http.Request, c *content) error {
	data, err := c.copies.thumbnail(r.Context())
	if err != nil {
		return unreadable(err)
	}
	w.Header().Set("Content-Type", http.DetectContentType(data))
	_, _ = w.Write(data) // the client may have disconnected
	return nil
}

// unreadable turns a failure to read an existing file into a retryable error, unless err already
// has a code.
func unreadable(err error) error {
	if wire.Code(err) != "" {
		return err
	}
	return wire.Errorf(wire.CodeUnavailable, "cannot read the file now: %v", err).After(busyRetryDelay)
}
