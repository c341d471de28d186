package console

import (
	"bytes"
	"cmp"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/starling-im/starling/api"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/wire"
)

// identity returns the rights with which a session acts in an app, or in the cluster if app is empty.
// Inside an app, operators and its administrators have the rights of its backend.
func (c *Console) identity(s session, app string) (edge.Identity, error) {
	id := edge.Identity{App: app, User: userOf(s.Name), Lacks: grant.Scope(s.Lacks), Signer: s.Signer}
	id.ActAs = id.Lacks&grant.ActAs == 0
	switch {
	case s.App != "" && app != s.App:
		return id, cluster.NoApp(app) // the same answer whether or not it exists
	case app == "":
		id.App, id.ActAs, id.Operator = directory.SystemApp, false, true
		return id, nil
	}
	return id, c.checkApp(id.App)
}

// callerOf returns the caller for the token that call passes to the API: a cookie's value, a colon and an app.
func (c *Console) callerOf(token string) (api.Caller, error) {
	cookie, escaped, _ := strings.Cut(token, ":")
	s, err := c.decode(cookie)
	if err != nil {
		return nil, err
	}
	app, err := url.PathUnescape(escaped)
	if err != nil {
		return nil, wire.Errorf(wire.CodeBadRequest, "invalid header %s: %v", appHeader, err)
	}
	id, err := c.identity(s, app)
	if err != nil {
		return nil, err
	}
	return c.cfg.Caller(id, func() error {
		if !c.valid(s) {
			return errNoSession
		}
		return nil
	}), nil
}

// checkNamedApp refuses a call of an app's session unless it names that app. A browser's tabs share one
// cookie, so a later sign-in may have replaced the session that the calling page shows.
func checkNamedApp(s session, escapedApp string) error {
	if app, _ := url.PathUnescape(escapedApp); s.App == "" || app == s.App {
		return nil
	}
	return wire.Errorf(wire.CodeConflict,
		"this browser is signed in to the app %q, which the call does not name: reload the page", s.App)
}

// call passes a request to the API if the role allows it, and audits it unless it only reads.
func (c *Console) call(w http.ResponseWriter, r *http.Request) error {
	s, err := c.authenticate(w, r)
	if err != nil {
		return err
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, api.RequestBytes))
	if err != nil {
		return readError(err)
	}
	method, app := r.PathValue("method"), r.Header.Get(appHeader)
	fields := fieldsOf(body)
	if err := cmp.Or(checkNamedApp(s, app), authorize(s, r.PathValue("service"), method, fields)); err != nil {
		c.audit(s, app, method, fields, err)
		return err
	}
	if method != "CreateInvitation" && method != "RegisterPushDevice" { // other calls expect a key of their own app
		s.Signer = ""
	}
	inner := r.Clone(r.Context())
	inner.URL = &url.URL{Path: "/" + r.PathValue("service") + "/" + method}
	inner.Body = io.NopCloser(bytes.NewReader(body))
	// Only plain JSON is passed on, so that the API reads what the audit log reads.
	inner.Header = http.Header{"Content-Type": {"application/json"}, "Authorization": {"Bearer " + c.encode(s) + ":" + app}}
	if onlyReads(method) {
		c.api.ServeHTTP(w, inner)
		return nil
	}
	result := &outcome{ResponseWriter: w}
	c.api.ServeHTTP(result, inner)
	c.audit(s, app, method, fields, result.err())
	return nil
}

// onlyReads reports whether a method changes nothing, by the API's naming rules.
func onlyReads(method string) bool {
	return strings.HasPrefix(method, "Get") || strings.HasPrefix(method, "List") || strings.HasPrefix(method, "Search")
}
