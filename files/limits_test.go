package files

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// link returns a URL of a file for a user.
func (h *fixture) link(user, in, id string) string {
	h.t.Helper()
	r, err := h.nodes[0].Record(h.t.Context(), "", room.ID{App: "demo", Room: in}, id)
	h.ok(err)
	url, _, _ := h.nodes[0].Download("", user, r)
	return url
}

// One user can reserve an eighth of the memory. Other users get the rest, and then an error.
func TestMemoryLimiter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newMemoryLimiter()
		var all []func()
		for user := range 2 * userShare {
			for range 2 * InMemory / userShare / PartBytes {
				if release, err := p.acquire(t.Context(), fmt.Sprint(user), PartBytes); err == nil {
					all = append(all, release)
				} else if e := wire.AsError(err); e.Code != wire.CodeOverloaded || !e.Retryable || e.RetryAfterMs == 0 {
					t.Fatalf("user %d: got %v", user, err)
				}
			}
			if want := min(user+1, userShare) * InMemory / userShare / PartBytes; len(all) != want {
				t.Errorf("after user %d there are %d requests, want %d", user, len(all), want)
			}
		}
		for _, release := range all {
			release()
		}
		if _, err := p.acquire(t.Context(), "0", PartBytes); err != nil || len(p.byUser) != 1 {
			t.Errorf("after all releases: %v, %v", err, p.byUser)
		}
	})
}

// blockedClient reads no response until it is released.
type blockedClient struct {
	*httptest.ResponseRecorder
	begun sync.Once
	began func()
	until chan struct{}
}

func (u *blockedClient) Write(b []byte) (int, error) {
	u.begun.Do(u.began)
	<-u.until
	return u.ResponseRecorder.Write(b)
}

// One user's stalled downloads use only that user's memory allowance and block no other user.
func TestStalledDownloads(t *testing.T) {
	h := newFixture(t)
	content := make([]byte, PartBytes)
	id := h.put("lobby", content)
	url, until := h.link("eve", "lobby", id), make(chan struct{})
	var begun, ended sync.WaitGroup
	for range InMemory / userShare / PartBytes {
		begun.Add(1)
		ended.Go(func() {
			h.nodes[0].ServeHTTP(&blockedClient{ResponseRecorder: httptest.NewRecorder(), began: begun.Done, until: until}, httptest.NewRequest("GET", url, nil))
		})
	}
	begun.Wait()
	if w := h.request(0, "GET", url, nil, 0); w.Code != http.StatusServiceUnavailable || w.Header().Get("Retry-After") == "" {
		t.Errorf("request over the limit: got %d %v", w.Code, w.Header())
	}
	if w := h.request(0, "GET", h.link("bob", "lobby", id), nil, 0); w.Code != http.StatusOK {
		t.Errorf("another user: got %d %s", w.Code, w.Body)
	}
	close(until)
	ended.Wait()
	if w := h.request(0, "GET", url, nil, 0); w.Code != http.StatusOK {
		t.Errorf("first user after release: got %d %s", w.Code, w.Body)
	}
}

// A range request reads only the parts that it covers. A request for several ranges gets the whole
// file, as HTTP allows.
func TestRanges(t *testing.T) {
	h := newFixture(t)
	content := bytes.Repeat([]byte("0123456789abcdef"), 3*PartBytes/16)
	id := h.put("lobby", content)
	url, reads, open := h.link("bob", "lobby", id), 0, h.nodes[0].cfg.Open
	h.nodes[0].cfg.Open = func(app, name string, data []byte) ([]byte, error) {
		if len(data) > PartBytes {
			reads++
		}
		return open(app, name, data)
	}
	last := len(content) - 1
	for _, x := range []struct {
		ranges        string
		status, reads int
		is            []byte
	}{
		{"", 200, 3, content},
		{"bytes=0-0", 206, 1, content[:1]},
		{fmt.Sprintf("bytes=%d-", last), 206, 1, content[last:]},
		{"bytes=-5", 206, 1, content[last-4:]},
		{fmt.Sprintf("bytes=%d-%d", PartBytes-1, PartBytes), 206, 2, content[PartBytes-1 : PartBytes+1]},
		{fmt.Sprintf("bytes=%d-", last+1), 416, 0, nil},
		{fmt.Sprintf("bytes=0-0,%d-%d,0-0,%d-%d", last, last, last, last), 200, 3, content},
	} {
		reads = 0
		r, w := httptest.NewRequest("GET", url, nil), httptest.NewRecorder()
		r.Header.Set("Range", x.ranges)
		h.nodes[0].ServeHTTP(w, r)
		if w.Code != x.status || reads != x.reads || x.is != nil && !bytes.Equal(w.Body.Bytes(), x.is) {
			t.Errorf("%q: got %d, %d bytes of %d parts", x.ranges, w.Code, w.Body.Len(), reads)
		}
	}
}

// deadlines simulates a connection with deadlines, whose client sends single bytes at intervals.
type deadlines struct {
	*httptest.ResponseRecorder
	read, write time.Time
	every       time.Duration
}

func (d *deadlines) SetReadDeadline(t time.Time) error  { d.read = t; return nil }
func (d *deadlines) SetWriteDeadline(t time.Time) error { d.write = t; return nil }

func (d *deadlines) Read(b []byte) (int, error) {
	until := time.Now().Add(d.every)
	if d.write.Before(until) {
		return 0, io.ErrClosedPipe // as HTTP/2 does
	}
	if d.read.Before(until) {
		time.Sleep(time.Until(d.read))
		return 0, os.ErrDeadlineExceeded
	}
	time.Sleep(d.every)
	return copy(b, "x"), nil
}

// A slow upload ends at the part timeout, and an idle one at the read timeout. The received bytes
// are kept.
func TestSlowUploads(t *testing.T) {
	for every, want := range map[time.Duration]struct {
		lasts time.Duration
		sent  string
	}{
		29 * time.Second: {partTimeout, "20"},
		time.Second:      {partTimeout, "600"},
		time.Minute:      {readTimeout, "0"},
	} {
		synctest.Test(t, func(t *testing.T) {
			h := newFixture(t)
			_, url := h.upload("lobby", make([]byte, 10_000))
			d, began := &deadlines{ResponseRecorder: httptest.NewRecorder(), every: every}, time.Now()
			r := httptest.NewRequest("PATCH", url, d)
			r.Header.Set("Upload-Offset", "0")
			h.nodes[0].ServeHTTP(d, r)
			if lasts := time.Since(began); d.Code != http.StatusServiceUnavailable || lasts != want.lasts {
				t.Errorf("one byte every %v: the upload ended after %v with %d %s", every, lasts, d.Code, d.Body)
			}
			if at := h.request(0, "HEAD", url, nil, 0).Header().Get("Upload-Offset"); at != want.sent {
				t.Errorf("one byte every %v: stored %s bytes, want %s", every, at, want.sent)
			}
		})
	}
}

// Appending one byte rewrites the whole part, so a user may do so only a few times a second.
func TestUploadOfSingleBytes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newFixture(t)
		content, at := make([]byte, PartBytes), PartBytes/2
		_, url := h.upload("lobby", content)
		h.request(0, "PATCH", url, bytes.NewReader(content[:at]), 0)
		for range 3 {
			began := at
			for h.request(0, "PATCH", url, strings.NewReader("x"), at).Code == http.StatusNoContent {
				at++
			}
			if n := at - began; n != InMemory/userShare/PartBytes {
				t.Errorf("%d single-byte requests were accepted", n)
			}
			time.Sleep(busyRetryDelay) // the suggested retry delay
		}
		if w := h.request(0, "PATCH", url, bytes.NewReader(content[at:]), at); w.Code != http.StatusBadRequest {
			t.Errorf("completing with the wrong hash: got %d %s", w.Code, w.Body)
		}
	})
}
