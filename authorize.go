package starling

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// query answers a question, if the peer may ask it.
func (n *Node) query(ctx context.Context, p relay.Peer, q *wire.Query) (answer []byte, err error) {
	if err := grant.Authorize(p, grant.Query(q.What), object(p, q)); err != nil {
		n.refused(p, grant.Query(q.What), err)
		return nil, refusedChange(err)
	}
	switch {
	case p.Node != "":
	case grant.Query(q.What).Administers():
		defer func() { n.audit(nameOf(p), q.What, err, q.Args...) }()
	case q.What == queryDisconnect, q.What == queryReportClose: // what a server does to people
		defer func() { n.audit(nameOf(p), q.What, err, q.Args[:min(1, len(q.Args))]...) }()
	}
	return n.answer(ctx, p, q)
}

// nameOf is who a client is to operators, who know their own by their names alone.
func nameOf(p relay.Peer) string {
	if p.App == directory.SystemApp {
		return p.User
	}
	return p.App + "/" + p.User
}

// refused notes that a client has tried what it may not, but not each time: who does so may try
// much.
func (n *Node) refused(p relay.Peer, what grant.Action, err error) {
	if p.Node == "" {
		n.refusals.Do(func() { n.audit(nameOf(p), string(what[:min(len(what), triedBytes)]), refusedChange(err)) })
	}
}

// triedBytes bounds what a client makes up of a line in the log.
const triedBytes = 64

// audited is how many arguments of a query are in the log. They name what it is about; what
// comes behind them, and documents, may be secret.
const audited = 3

// audit logs what somebody has done to the mesh, or tried to: who, what, on what, and how it ended.
func (n *Node) audit(by, what string, err error, on ...string) {
	result := "done"
	if err != nil {
		result = wire.AsError(err).Code
	}
	now := &act{by, what, auditedArgs(what, on), result, time.Now()}
	if last := n.lastAct.Swap(now); last == nil || !now.goesOn(last) {
		n.log.Warn("audit: "+what, "by", by, "on", now.on, "result", result)
	}
}

// auditedArgs returns what the log has of the arguments of a query: all of those that are settings and scopes,
// and of a document what it is called and where it leads.
func auditedArgs(what string, args []string) string {
	if what != queryAppSet && what != queryKeyPut {
		args = args[:min(audited, len(args))]
	}
	var shown []string
	for _, arg := range args {
		if strings.HasPrefix(strings.TrimSpace(arg), "{") {
			var document struct{ Name, Kind, URL string }
			_ = json.Unmarshal([]byte(arg), &document) // of what cannot be read nothing is shown
			arg = document.Name + " " + document.Kind
			if to, err := url.Parse(document.URL); err == nil {
				arg += " " + to.Host
			}
		}
		shown = append(shown, strings.Fields(arg)...)
	}
	return strings.Join(shown, " ")
}

// act is what was audited last. Some questions are asked again and again until all is done, which
// is one act.
type act struct {
	by, what, on, result string
	at                   time.Time
}

// actGoesOn is for how long the same question is part of the same act.
const actGoesOn = 10 * time.Second

func (a *act) goesOn(last *act) bool {
	again := *last
	again.at = a.at
	return again == *a && a.at.Sub(last.at) < actGoesOn
}

// local is whoever may open the admin socket: a command on the node's own machine.
var local = relay.Peer{App: directory.SystemApp, User: "local", Operator: true}

// admin serves what the table grants those who may open the admin socket, and tells of it.
func (n *Node) admin(what string, serve http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, q *http.Request) {
		if err := grant.Authorize(local, grant.Admin(what), room.ID{}); err != nil {
			http.Error(w, err.Error(), http.StatusForbidden)
			return
		}
		n.audit(local.User, q.Method+" "+q.URL.Path, nil)
		serve(w, q)
	}
}
