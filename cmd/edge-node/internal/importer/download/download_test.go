package download

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

const content = "the whole plan"

// mock returns a folder that can reach a server on loopback, and the server's URL.
func mock(t *testing.T, serve http.HandlerFunc, networks ...netip.Prefix) (*Folder, string) {
	t.Helper()
	server := httptest.NewServer(serve)
	t.Cleanup(server.Close)
	transport, err := Guarded(networks)
	if err != nil {
		t.Fatal(err)
	}
	f := New(t.TempDir(), "", transport)
	f.delay = time.Nanosecond
	return f, server.URL
}

var loopback = netip.MustParsePrefix("127.0.0.1/32")

func TestResume(t *testing.T) {
	for _, ranges := range []bool{true, false} {
		var requests atomic.Int32
		f, url := mock(t, func(w http.ResponseWriter, r *http.Request) {
			switch n := requests.Add(1); {
			case n == 1:
				w.Header().Set("Content-Length", fmt.Sprint(len(content)))
				fmt.Fprint(w, content[:4])
			case n <= maxAttempts:
				w.WriteHeader(http.StatusTooManyRequests)
			case r.Header.Get("Range") != "bytes=4-":
				t.Errorf("the range is %q", r.Header.Get("Range"))
			case ranges:
				http.ServeContent(w, r, "", time.Time{}, strings.NewReader(content))
			default:
				fmt.Fprint(w, content)
			}
		}, loopback)
		if err := f.Fetch(t.Context(), url+"/a?t=secret", "a"); err == nil || strings.Contains(err.Error(), "secret") {
			t.Fatalf("the interrupted download returns %v", err)
		}
		err := errors.Join(f.Fetch(t.Context(), url+"/a?t=second", "a"), f.Fetch(t.Context(), url+"/a?t=third", "a"))
		if got, _ := os.ReadFile(f.Path(url + "/a")); err != nil || string(got) != content || requests.Load() != maxAttempts+1 {
			t.Errorf("got %q and %v after %d requests", got, err, requests.Load())
		}
	}
}

func TestUnavailable(t *testing.T) {
	f, url := mock(t, func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/page":
			fmt.Fprint(w, "<html>Sign in")
		case "/large":
			w.Header().Set("Content-Length", fmt.Sprint(maxFileBytes+1))
		case "/loop":
			http.Redirect(w, r, "/loop", http.StatusFound)
		default:
			http.NotFound(w, r)
		}
	}, loopback)
	for link, want := range map[string]error{url + "/page": errDenied, url + "/large": errTooLarge, url + "/loop": errLink, url + "/gone": errGone, "a.pdf": errLink} {
		if err := f.Fetch(t.Context(), link, "a.pdf"); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", link, err, want)
		}
	}
	if left, _ := os.ReadDir(f.path); len(left) > 0 {
		t.Errorf("the folder has %v", left)
	}
	if err := f.Fetch(t.Context(), url+"/page", "a.html"); err != nil {
		t.Errorf("a shared web page: %v", err)
	}
}

func TestPrivateAddressIsRefused(t *testing.T) {
	f, url := mock(t, func(http.ResponseWriter, *http.Request) { t.Error("the server got a request") })
	if err := f.Fetch(t.Context(), url, "a"); !errors.Is(err, errAddress) {
		t.Errorf("got %v", err)
	}
}

// The transport answers in memory, so no host is contacted.
func TestTokenStaysWithSlack(t *testing.T) {
	hops := []string{"https://files.slack.com/a?t=secret", "https://files.slack.com.example/a", "https://files.slack.com:8443/a", "http://files.slack.com/a"}
	var got []string
	f := New(t.TempDir(), "xoxp-1", transportFunc(func(r *http.Request) (*http.Response, error) {
		w := httptest.NewRecorder()
		if got = append(got, r.Header.Get("Authorization")+r.Referer()); len(got) < len(hops) {
			http.Redirect(w, r, hops[len(got)], http.StatusFound)
		}
		return w.Result(), nil
	}))
	if err := f.Fetch(t.Context(), hops[0], "a"); err != nil || !slices.Equal(got, []string{"Bearer xoxp-1", "", "", ""}) {
		t.Errorf("got the credentials %q and %v", got, err)
	}
}
