package client

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"time"

	"github.com/starling-im/starling/wire"
)

// File is what a room has of a file. As JSON it is what a message says that carries it.
type File struct {
	ID     string `json:"file_id"` // its SHA-256, in hex
	Name   string `json:"name"`
	Size   int64  `json:"size"`
	Type   string `json:"mime"`
	Width  int    `json:"w,omitempty"` // of an image
	Height int    `json:"h,omitempty"`
}

// TypeFile is the type of messages that carry a file.
const TypeFile = "file"

// Message returns the message that carries a file.
func (f File) Message(room string) Message {
	text, _ := json.Marshal(f) // of text and numbers
	return Message{Room: room, Type: TypeFile, Content: string(text)}
}

// fileURL has a path at any node, too.
type fileURL struct {
	File
	URL string `json:"url"`
}

// uploadAway is how often an upload is tried at a node that others do not reach, before it begins anew
// elsewhere.
const uploadAway = 10

// Upload brings a file to a room, whose messages may carry it from then on; kind is its type, which
// counts if it fits the bytes. It goes on where an earlier one stopped, and after a lost
// connection, until ctx ends. progress, if there is one, hears how many bytes of all were sent.
func (c *Client) Upload(ctx context.Context, room, name, kind string, content io.ReadSeeker, progress func(sent, all int64)) (File, error) {
	sum := sha256.New()
	size, err := io.Copy(sum, content)
	if err != nil {
		return File{}, err
	}
	id := hex.EncodeToString(sum.Sum(nil))
	var to fileURL
	begin := func() error {
		return c.queryFile(ctx, &to, "upload.begin", room, name, strconv.FormatInt(size, 10), id, kind)
	}
	if err := begin(); err != nil {
		return File{}, err
	}
	away := 0
	err = c.again(ctx, func(h *http.Client, node string) error {
		err := upload(ctx, h, node+to.URL, size, content, progress)
		if wire.Code(err) != wire.CodeUnavailable {
			return err
		}
		if away++; away%uploadAway == 0 { // the node that has the beginning may not come back
			if err := begin(); err != nil {
				return &hopelessError{err}
			}
		}
		return err
	})
	if err == nil {
		err = c.queryFile(ctx, &to, "files.show", room, id)
		to.Name = name // the room may have the same content under other names
	}
	return to.File, err
}

// upload sends what a node does not have yet.
func upload(ctx context.Context, h *http.Client, url string, size int64, content io.ReadSeeker, progress func(sent, all int64)) error {
	at, err := offset(ctx, h, http.MethodHead, url, 0, nil)
	if err != nil || at == size && size > 0 {
		return err
	}
	if _, err := content.Seek(at, io.SeekStart); err != nil {
		return &hopelessError{err}
	}
	at, err = offset(ctx, h, http.MethodPatch, url, at, &counted{content, at, size, progress})
	if err == nil && at < size {
		err = fmt.Errorf("client: the upload is incomplete: the node has %d of %d bytes", at, size)
	}
	return err
}

// offset makes a request of tus, and returns how far the upload is.
func offset(ctx context.Context, h *http.Client, method, url string, at int64, body io.Reader) (int64, error) {
	if body != nil {
		body = io.NopCloser(body) // the content is the caller's
	}
	q, err := http.NewRequestWithContext(ctx, method, url, body)
	if err != nil {
		return 0, err
	}
	q.Header.Set("Tus-Resumable", "1.0.0")
	q.Header.Set("Upload-Offset", strconv.FormatInt(at, 10))
	q.Header.Set("Content-Type", "application/offset+octet-stream")
	answer, err := h.Do(q)
	if err != nil {
		return 0, err
	}
	defer answer.Body.Close()
	if answer.StatusCode >= 300 {
		return 0, refusal(answer)
	}
	return strconv.ParseInt(answer.Header.Get("Upload-Offset"), 10, 64)
}

// refusal reads the error of an answer. A HEAD has only its status.
func refusal(answer *http.Response) error {
	e := new(wire.Error)
	if err := json.NewDecoder(io.LimitReader(answer.Body, wire.ClientFrame)).Decode(e); err != nil || e.Code == "" {
		e = wire.Errorf(wire.CodeUnavailable, "the node responded with %s", answer.Status)
		if answer.StatusCode == http.StatusForbidden || answer.StatusCode == http.StatusNotFound {
			e = wire.Errorf(wire.CodeForbidden, "the node responded with %s", answer.Status)
		}
	}
	return e
}

// counted tells how far reading is.
type counted struct {
	io.Reader
	at, all  int64
	progress func(at, all int64)
}

func (c *counted) Read(b []byte) (int, error) {
	n, err := c.Reader.Read(b)
	if c.at += int64(n); c.progress != nil {
		c.progress(c.at, c.all)
	}
	return n, err
}

// Download writes a file that a room has to w, and returns what the room has of it. It goes on
// after a lost connection, until ctx ends. What was written has the hash of the file, if there is no
// error.
func (c *Client) Download(ctx context.Context, room, id string, w io.Writer, progress func(got, all int64)) (File, error) {
	sum, got := sha256.New(), int64(0)
	var from fileURL
	err := c.again(ctx, func(h *http.Client, node string) error {
		if err := c.queryFile(ctx, &from, "files.show", room, id); err != nil {
			return &hopelessError{err}
		}
		if got == from.Size {
			return nil
		}
		q, err := http.NewRequestWithContext(ctx, http.MethodGet, node+from.URL, nil)
		if err != nil {
			return err
		}
		q.Header.Set("Range", fmt.Sprintf("bytes=%d-", got))
		answer, err := h.Do(q)
		if err != nil {
			return err
		}
		defer answer.Body.Close()
		if answer.StatusCode != http.StatusPartialContent {
			return refusal(answer)
		}
		to := &written{w: io.MultiWriter(w, sum)}
		n, err := io.Copy(to, &counted{answer.Body, got, from.Size, progress})
		got += n
		if to.failed != nil {
			return &hopelessError{to.failed}
		}
		return err
	})
	if is := hex.EncodeToString(sum.Sum(nil)); err == nil && is != id {
		err = fmt.Errorf("client: the downloaded file has SHA-256 %s, expected %s", is, id)
	}
	return from.File, err
}

// written remembers that its writer has failed: trying again would not help.
type written struct {
	w      io.Writer
	failed error
}

func (w *written) Write(b []byte) (n int, err error) {
	n, w.failed = w.w.Write(b)
	return n, w.failed
}

func (c *Client) queryFile(ctx context.Context, to *fileURL, what string, args ...string) error {
	answer, err := c.Query(ctx, what, args...)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(answer, to); err != nil {
		return wire.Errorf(wire.CodeProtocol, "invalid response to %s: %q: %v", what, answer, err)
	}
	return nil
}

// again has try ask the node of the session over HTTP, until that succeeds or never will.
func (c *Client) again(ctx context.Context, try func(h *http.Client, node string) error) error {
	for tries := 0; ; tries++ {
		l, err := c.wait(ctx)
		if err != nil {
			return err
		}
		wires := &http.Transport{TLSClientConfig: c.cfg.tls(l.addr, "http/1.1"), DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) {
			if c.cfg.DialTCP != nil {
				return c.cfg.DialTCP(ctx, addr)
			}
			return new(net.Dialer).DialContext(ctx, "tcp", addr)
		}}
		err = try(&http.Client{Transport: wires}, "https://"+l.addr)
		wires.CloseIdleConnections()
		var hopeless *hopelessError
		var said *wire.Error
		switch {
		case err == nil:
			return nil
		case errors.As(err, &hopeless):
			return hopeless.err
		case ctx.Err() != nil:
			return errors.Join(context.Cause(ctx), err)
		case errors.As(err, &said) && !said.Retryable && said.Code != wire.CodeConflict: // it goes on from where the node is
			return err
		}
		pause(ctx, max(halfJitter(tries, retryMin, retryMax), time.Duration(said.GetRetryAfterMs())*time.Millisecond))
	}
}
