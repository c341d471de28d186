package query

import (
	"encoding/json"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// maxActionBytes limits the client-chosen name of a refused action in the log.
	maxActionBytes = 64
	// leadingArgs is the number of arguments that admin.AuditLeadingArgs logs.
	leadingArgs = 3
	// repeatWindow is how long an identical call is treated as the same action,
	// because some operations are polled until they finish.
	repeatWindow = 10 * time.Second
)

type auditRecord struct {
	by, what, on, result string
	at                   time.Time
}

// CallerName returns a client's name in logs: APP/USER, or USER for an operator of the cluster.
func CallerName(p relay.Peer) string {
	if p.App == directory.SystemApp {
		return p.User
	}
	return p.App + "/" + p.User
}

// Audit logs an administrative action that is not a query, with its outcome.
func (r *Registry) Audit(by, what string, err error, on ...string) {
	r.record(by, what, auditedArgs(admin.AuditLeadingArgs, on), err)
}

// AuditEach is like Audit, but also logs an action that equals the previous one.
func (r *Registry) AuditEach(by, what string, err error, on ...string) {
	r.write(newAuditRecord(by, what, auditedArgs(admin.AuditLeadingArgs, on), err))
}

// Refused logs that a client was denied an action. It is rate-limited, because a client can try often.
func (r *Registry) Refused(p relay.Peer, action grant.Action, err error) {
	if p.Node == "" {
		r.refusals.Do(func() {
			r.Audit(CallerName(p), string(action[:min(len(action), maxActionBytes)]), cluster.WireError(err))
		})
	}
}

func newAuditRecord(by, what, on string, err error) *auditRecord {
	record := &auditRecord{by, what, on, "done", time.Now()}
	if err != nil {
		record.result = wire.AsError(err).Code
		if what == admin.SetApp.Name {
			record.on = withoutValues(on)
		}
	}
	return record
}

// withoutValues reduces the arguments of admin.SetApp to the ID, the app and the settings' names.
func withoutValues(args string) string {
	var shown []string
	for i, word := range strings.Fields(args) {
		if i >= 2 {
			word = SettingName(word)
		}
		shown = append(shown, word)
	}
	return strings.Join(shown, " ")
}

var settingPattern = regexp.MustCompile(`^([A-Za-z_-]{1,32})=[^=]`)

// SettingName returns the name in NAME=VALUE, or "?". No more of a refused setting may be shown,
// because it can be a secret with a mistyped name.
func SettingName(setting string) string {
	if match := settingPattern.FindStringSubmatch(setting); match != nil {
		return match[1]
	}
	return "?"
}

func (r *Registry) write(a *auditRecord) {
	r.cfg.Log.Warn("audit: "+a.what, "by", a.by, "on", a.on, "result", a.result)
}

func (r *Registry) record(by, what, on string, err error) {
	now := newAuditRecord(by, what, on, err)
	previous := &r.lastAudit
	if what == admin.ExportFileChunk.Name { // a backup alternates it with admin.ExportFile
		previous = &r.lastChunkAudit
	}
	last := previous.Swap(now)
	if last == nil || (auditRecord{last.by, last.what, last.on, last.result, now.at}) != *now || now.at.Sub(last.at) >= repeatWindow {
		r.write(now)
	}
}

// auditedArgs returns the arguments that a rule logs. A JSON document may hold
// secrets, so only its name, kind and URL host are shown.
func auditedArgs(rule admin.Audit, args []string) string {
	switch rule {
	case admin.AuditFirstArg:
		args = args[:min(1, len(args))]
	case admin.AuditLeadingArgs:
		args = args[:min(leadingArgs, len(args))]
	}
	var shown []string
	for _, arg := range args {
		if text := strings.TrimSpace(arg); strings.HasPrefix(text, "{") || strings.HasPrefix(text, "[{") {
			var document struct{ Name, Kind, URL string }
			_ = json.Unmarshal([]byte(arg), &document) // an invalid document shows as nothing
			arg = document.Name + " " + document.Kind
			if u, err := url.Parse(document.URL); err == nil {
				arg += " " + u.Host
			}
		}
		if strings.HasPrefix(arg, "turn_secret=") {
			arg = "turn_secret"
		}
		shown = append(shown, strings.Fields(arg)...)
	}
	return strings.Join(shown, " ")
}

// localOperator is any process that can open the admin socket.
var localOperator = relay.Peer{App: directory.SystemApp, User: "local", Operator: true}

// AdminHandler authorizes and audits a route of the admin socket.
func (r *Registry) AdminHandler(what string, serve http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, req *http.Request) {
		if err := grant.Authorize(localOperator, grant.Admin(what), room.ID{}); err != nil {
			http.Error(w, err.Error(), http.StatusForbidden)
			return
		}
		r.Audit(localOperator.User, req.Method+" "+req.URL.Path, nil)
		serve(w, req)
	}
}
