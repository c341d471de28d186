package linkpreview

import (
	"compress/gzip"
	"fmt"
	"image"
	"image/png"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"strings"
	"testing"

	"github.com/starling-im/starling/hook"
)

func testSite(t *testing.T) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.Referer() != "" {
			t.Errorf("%s got the referrer %s", r.URL, r.Referer())
		}
		w.Header().Set("Content-Type", "text/html")
		switch r.URL.Path {
		case "/news/page":
			fmt.Fprintf(w, `<title>News</title><meta property="og:image" content="%s">`, r.URL.RawQuery)
		case "/news/photo":
			w.Header().Set("Content-Type", "image/png")
			_ = png.Encode(w, image.NewGray(image.Rect(0, 0, 60, 40)))
		case "/redirect":
			http.Redirect(w, r, r.URL.RawQuery, http.StatusFound)
		case "/loop":
			http.Redirect(w, r, "/loop", http.StatusFound)
		case "/typed":
			w.Header().Set("Content-Type", r.URL.RawQuery)
			fmt.Fprint(w, "<svg/><title>News</title>")
		case "/huge":
			w.Header().Set("Content-Encoding", "gzip")
			z := gzip.NewWriter(w)
			defer z.Close()
			fmt.Fprint(z, "<title>News</title>", strings.Repeat(" ", maxPageBytes), "<meta property=og:title content=Late>")
		default:
			http.NotFound(w, r)
		}
	}
}

func TestFetch(t *testing.T) {
	site := httptest.NewServer(testSite(t))
	defer site.Close()
	listener, err := net.Listen("tcp", "127.0.0.2:0")
	if err != nil {
		t.Fatal(err)
	}
	private := &httptest.Server{Listener: listener, Config: &http.Server{
		ConnState: func(net.Conn, http.ConnState) { t.Error("the private server got a connection") },
	}}
	private.Start()
	defer private.Close()

	f := newFetcher(hook.NewOutboundClient([]netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}, nil, nil).Transport)
	base, _ := url.Parse(site.URL)
	for _, c := range []struct {
		link, title, reason string
		image               bool
	}{
		{link: "/redirect?/news/page?photo", title: "News", image: true},
		{link: "/news/photo", image: true},
		{link: "/huge", title: "News"},
		{link: "/news/page?missing", title: "News", reason: "status 404"},
		{link: "/news/page?/typed?image/svg+xml", title: "News", reason: "unsupported type"},
		{link: "/typed?application/json", reason: "neither"},
		{link: "/loop", reason: "too many redirects"},
		{link: private.URL, reason: "link_preview_networks"},
		{link: "/redirect?" + private.URL, reason: "link_preview_networks"},
		{link: "/news/page?" + private.URL, title: "News", reason: "link_preview_networks"},
	} {
		target, _ := base.Parse(c.link)
		got, err := f.fetch(t.Context(), target)
		if got.Title != c.title || strings.HasPrefix(got.Image, "data:image/jpeg;base64,") != c.image ||
			(err == nil) != (c.reason == "") || !strings.Contains(reasonOf(err), c.reason) {
			t.Errorf("%+v: got %+v, %v", c, got, err)
		}
	}
}

// httpsOnly answers as the address rules do for a public server.
type httpsOnly struct{}

func (httpsOnly) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Scheme != "https" {
		return nil, hook.ErrNotAllowed
	}
	w := httptest.NewRecorder()
	_, err := io.WriteString(w, "<title>News</title>")
	return w.Result(), err
}

func TestPublicHTTPLinkUsesHTTPS(t *testing.T) {
	if got, err := newFetcher(httpsOnly{}).fetch(t.Context(), &url.URL{Scheme: "http", Host: "news.test"}); got.Title != "News" {
		t.Errorf("got %+v, %v", got, err)
	}
}
