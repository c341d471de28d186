package hook

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"strings"
	"testing"
)

// resolveLocally makes crm.test, the only known name, resolve to 127.0.0.1.
func resolveLocally(c *Caller) *Caller {
	c.rules.lookup = func(_ context.Context, _, host string) ([]netip.Addr, error) {
		if host != "crm.test" {
			return nil, errors.New("no such host")
		}
		return []netip.Addr{allowedNetwork.Addr()}, nil
	}
	return c
}

func TestValidateURL(t *testing.T) {
	for raw, valid := range map[string]bool{
		"https://crm.test/a?b=c": true, "https://CRM.test.:8443": true, "http://[::1]:80/": true, "https://bücher.test/": true, "http://my_app/": true,
		"crm.test/a": false, "ftp://crm.test/": false, "https://:443/": false, "https://crm.test:0/": false, "https://crm.test:99999/": false,
		"https://crm.test:x/": false, "https://*.test/": false, "https://a.test,b.test/": false, "https://crm.test/100%": false,
		"https://me:secret@crm.test/": false, "https://crm..test/": false, "https://${HOST}/": false,
	} {
		if err := ValidateURL(raw); (err == nil) != valid {
			t.Errorf("%s: %v", raw, err)
		}
	}
}

func TestCheckAddress(t *testing.T) {
	open, closed := resolveLocally(newCaller(allowedNetwork)), resolveLocally(newCaller())
	for _, raw := range []string{"http://crm.test/", "https://CRM.test:8443/"} {
		if err := open.CheckAddress(t.Context(), raw); err != nil {
			t.Errorf("%s in an allowed network: %v", raw, err)
		}
		if err := closed.CheckAddress(t.Context(), raw); err == nil || !strings.Contains(err.Error(), "hook_networks") {
			t.Errorf("%s in another network: %v", raw, err)
		}
	}
	if err := open.CheckAddress(t.Context(), "https://typo.test/"); err == nil || !strings.Contains(err.Error(), "cannot resolve") {
		t.Errorf("an unknown host: %v", err)
	}
}

func TestProxyKeepsTheAddressRules(t *testing.T) {
	backend := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _, _ = io.WriteString(w, r.Host) }))
	defer backend.Close()
	addr, tunnels := backend.Listener.Addr().String(), make(chan string, 8)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		tunnels <- r.Method + " " + r.Host
		out, err := net.Dial("tcp", addr)
		if err != nil {
			t.Error(err)
			return
		}
		in, _, _ := http.NewResponseController(w).Hijack()
		defer in.Close()
		_, _ = io.WriteString(in, "HTTP/1.1 200 OK\r\n\r\n")
		go func() {
			defer out.Close()
			_, _ = io.Copy(out, in)
		}()
		_, _ = io.Copy(in, out)
	}))
	defer proxy.Close()
	host := strings.Replace(addr, "127.0.0.1", "crm.test", 1)
	callThrough := func(c *Caller) ([]byte, error) {
		defer c.Close()
		resolveLocally(c).UseProxy(&url.URL{Scheme: "http", Host: proxy.Listener.Addr().String()})
		return call(t, c, "http://"+host+"/", CallWithin)
	}
	if _, err := callThrough(newCaller()); err == nil || !strings.Contains(err.Error(), "hook_networks") || len(tunnels) > 0 {
		t.Fatalf("a forbidden address: %v, with %d tunnels", err, len(tunnels))
	}
	if got, err := callThrough(newCaller(allowedNetwork)); err != nil || string(got) != host {
		t.Fatalf("the backend saw the host %q, %v", got, err)
	}
	if got := <-tunnels; got != "CONNECT "+addr {
		t.Errorf("the proxy got %q, want a tunnel to the checked address %s", got, addr)
	}
}
