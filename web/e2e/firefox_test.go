package e2e

import (
	"bufio"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
)

var inFirefox = flag.Bool("firefox", false, "use firefox-esr in place of Chromium, for the tests that .ci/tests lists")

// firefoxPreferences turn background traffic off. What remains goes to a proxy that refuses it. Loopback bypasses the proxy.
const firefoxPreferences = `
user_pref("network.proxy.type", 1);
user_pref("network.proxy.http", "127.0.0.1");
user_pref("network.proxy.http_port", %[1]d);
user_pref("network.proxy.ssl", "127.0.0.1");
user_pref("network.proxy.ssl_port", %[1]d);
user_pref("network.proxy.allow_bypass", false);
user_pref("network.proxy.failover_direct", false);
user_pref("network.dns.native-is-localhost", true);
user_pref("network.dns.native_https_query", false);
user_pref("network.dns.disablePrefetch", true);
user_pref("network.trr.mode", 5);
user_pref("network.captive-portal-service.enabled", false);
user_pref("network.connectivity-service.enabled", false);
user_pref("app.normandy.enabled", false);
user_pref("datareporting.healthreport.uploadEnabled", false);
user_pref("dom.push.connection.enabled", false);
user_pref("permissions.default.desktop-notification", 1);
user_pref("alerts.useSystemBackend", false);
user_pref("browser.newtabpage.enabled", false);
user_pref("dom.ipc.processPrelaunch.enabled", false);
user_pref("intl.accept_languages", "en-GB");
user_pref("media.navigator.streams.fake", true);
user_pref("media.navigator.permission.disabled", true);
user_pref("media.navigator.video.default_fps", 5);
// A sound card, without which an AudioContext never runs.
user_pref("media.cubeb.force_mock_context", true);
// A mouse, which a machine without a display lacks.
user_pref("ui.primaryPointerCapabilities", 6);
user_pref("ui.allPointerCapabilities", 6);
`

var endFirefox = func() {}

// firefox starts the browser, once.
var firefox = sync.OnceValues(func() (*bidiSession, error) {
	profile, err := os.MkdirTemp("", "starling-firefox-")
	if err != nil {
		return nil, err
	}
	proxy := httptest.NewServer(http.NotFoundHandler())
	cmd := exec.Command("firefox-esr", "--headless", "--no-remote", "--profile", profile, "--remote-debugging-port", "0", "about:blank")
	cmd.Env = append(os.Environ(), "HOME="+profile, "MOZ_CRASHREPORTER_DISABLE=1")
	endFirefox = func() {
		if cmd.Process != nil {
			_ = cmd.Process.Signal(syscall.SIGTERM)
			_ = cmd.Wait()
		}
		proxy.Close()
		_ = os.RemoveAll(profile)
	}
	preferences := fmt.Appendf(nil, firefoxPreferences, proxy.Listener.Addr().(*net.TCPAddr).Port)
	if err := os.WriteFile(filepath.Join(profile, "user.js"), preferences, 0o600); err != nil {
		return nil, err
	}
	log, err := cmd.StderrPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return nil, err
	}
	for lines := bufio.NewScanner(log); lines.Scan(); {
		if url, ok := strings.CutPrefix(lines.Text(), "WebDriver BiDi listening on "); ok {
			go func() { _, _ = io.Copy(io.Discard, log) }()
			return dialBiDi(url)
		}
	}
	return nil, errors.New("firefox-esr ended before it was ready")
})

// browseFirefox opens a link in a window with its own storage.
func browseFirefox(t *testing.T, name, link string) *tab {
	t.Helper()
	session, err := firefox()
	if err != nil {
		t.Fatal(err)
	}
	call := func(method string, params object) (result struct{ UserContext, Context string }) {
		ctx, cancel := context.WithTimeout(context.Background(), within)
		defer cancel()
		if err := session.call(ctx, method, params, &result); err != nil {
			t.Fatal(err)
		}
		return result
	}
	storage := call("browser.createUserContext", object{}).UserContext
	t.Cleanup(func() { call("browser.removeUserContext", object{"userContext": storage}) })
	window := call("browsingContext.create", object{"type": "window", "userContext": storage}).Context
	// Only one window has the focus, without which the chat marks nothing as read.
	call("script.addPreloadScript", object{"contexts": []string{window}, "functionDeclaration": `() => { document.hasFocus = () => true }`})
	p := &tab{t, name, context.WithValue(t.Context(), driverKey{}, bidiDriver{session, window})}
	p.goTo(link)
	return p
}
