package starling

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/hook"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// What operators may ask about hooks; ID is as in operate.go.
const (
	queryHooks      = "hooks"        // APP
	queryHookPut    = "hooks.put"    // ID APP HOOK: as package directory has it; without secrets it keeps those that it has
	queryHookDelete = "hooks.delete" // ID APP NAME [filter]: that filter, or without the last word what is none
	queryHookSecret = "hooks.secret" // ID APP NAME [SECRET]: another one, in base64, or the end of the one before
	queryHookTest   = "hooks.test"   // APP NAME
	queryHookReplay = "hooks.replay" // APP NAME FROM [ROOM [after]]: see replay.go

	// These are for other nodes.
	queryHooksHere      = "hooks.here"           // of an app
	queryHookReplayHere = "hooks.replay.here"    // APP ROOM NAME FROM
	queryConnectedHere  = "users.connected.here" // USER…: who of them has a session here, of an app
)

var hookQueries = map[string]arity{
	queryHooksHere: {0, 0}, queryHookReplayHere: {4, 4}, queryConnectedHere: {1, hook.UsersAsked},
	queryHooks: {1, 1}, queryHookPut: {3, 3}, queryHookDelete: {3, 4}, queryHookSecret: {3, 4}, queryHookTest: {2, 2}, queryHookReplay: {3, 5},
}

// HookInfo is one row of the answer to the query "hooks".
type HookInfo struct {
	directory.Hook // without its secrets
	// Rooms are those of which a webhook has yet to hear something, as far as nodes have them in
	// memory; Failure is why one could not be told last, if it could not.
	Rooms   int    `json:"rooms,omitzero"`
	Failure string `json:"failure,omitempty"`
}

// HookTest is the answer to the query "hooks.test".
type HookTest struct {
	Node    string `json:"node"`
	Ms      int64  `json:"ms"`
	Failure string `json:"failure,omitempty"`
}

// hookQuery answers who asks about hooks; ok is false if it is nothing of this.
func (n *Node) hookQuery(ctx context.Context, p relay.Peer, q *wire.Query) (answer []byte, ok bool, err error) {
	var result any
	bounds, ok := hookQueries[q.What]
	if !ok {
		return nil, false, nil
	}
	if err := bounds.count(q); err != nil {
		return nil, true, err
	}
	switch q.What {
	case queryHooksHere:
		result = n.hooks.courier.Stats(q.App)
	case queryConnectedHere:
		result = n.connectedHere(q.App, q.Args)
	case queryHookReplayHere:
		result, err = n.replayHere(ctx, room.ID{App: q.Args[0], Room: q.Args[1]}, q.Args[2], q.Args[3])
	default:
		result, err = n.operateHooks(ctx, p, q)
	}
	if err != nil {
		return nil, true, err
	}
	answer, err = json.Marshal(result)
	return answer, true, err
}

func (n *Node) operateHooks(ctx context.Context, p relay.Peer, q *wire.Query) (any, error) {
	a := q.Args
	switch q.What {
	case queryHooks:
		return n.listHooks(ctx, a[0])
	case queryHookTest:
		return n.testHook(ctx, a[0], a[1])
	case queryHookReplay:
		return n.replay(ctx, a[0], a[1], a[2], a[3:])
	}
	app, ok := n.dir.state().App(a[1])
	if !ok {
		return nil, wire.Errorf(wire.CodeNotFound, "there is no app %q", a[1])
	}
	var change directory.Change
	var err error
	switch q.What {
	case queryHookPut:
		change.PutHook, err = n.hookOf(app, a[2])
		if change.PutHook.Hook.URL != "" && !p.Grants(grant.Read, "") {
			err = wire.Errorf(wire.CodeForbidden, "a hook with a URL gets what is said: to set one also takes the scope read")
		}
	case queryHookDelete:
		change.PutHook = directory.AppHook{App: a[1], Hook: directory.Hook{Name: a[2]}}
		if is, ok := app.Hook(a[2]); ok && (is.Kind == directory.Filter) != (len(a) > 3) {
			err = wire.Errorf(wire.CodeNotFound, "%q of app %q is a %s", a[2], a[1], is.Kind)
		}
	case queryHookSecret:
		change.PutHook, err = otherSecret(app, a[2], strings.Join(a[3:], ""))
	}
	if err == nil {
		err = n.dir.change(ctx, a[0], nameOf(p), change)
	}
	if err != nil {
		return nil, err
	}
	return n.listHooks(ctx, a[1])
}

// hookOf reads a hook that is put. It hears of what happens from its first time on.
func (n *Node) hookOf(app directory.App, text string) (directory.AppHook, error) {
	var h directory.Hook
	if err := json.Unmarshal([]byte(text), &h); err != nil {
		return directory.AppHook{}, wire.Errorf(wire.CodeBadRequest, "the hook cannot be read: %v", err)
	}
	for _, kind := range h.Events {
		if !slices.Contains(hook.Kinds(), kind) {
			return directory.AppHook{}, wire.Errorf(wire.CodeBadRequest, "there are no events of the kind %.40q, but of %s", kind, strings.Join(hook.Kinds(), ", "))
		}
	}
	if h.Kind == directory.Webhook {
		was, _ := app.Hook(h.Name)
		h.Since = cmp.Or(was.Since, n.env.Now().UnixMilli())
	}
	others := slices.DeleteFunc(slices.Clone(app.Hooks), func(x directory.Hook) bool { return x.Name == h.Name })
	if all, _ := json.Marshal(append(others, h)); len(all) > hooksJSON {
		return directory.AppHook{}, wire.Errorf(wire.CodeTooMany, "the hooks of app %q take %d bytes as JSON, the limit is %d", app.Name, len(all), hooksJSON)
	}
	return directory.AppHook{App: app.Name, Hook: h}, nil
}

// hooksJSON bounds the hooks of an app as they are sent, where a sign may take six bytes: an app that does
// not fit into one answer would end the backups of all.
const hooksJSON = 24 << 10

func otherSecret(app directory.App, name, secret string) (directory.AppHook, error) {
	h, ok := app.Hook(name)
	if !ok || len(h.Secrets) == 0 {
		return directory.AppHook{}, wire.Errorf(wire.CodeNotFound, "app %q has no hook %q with a secret", app.Name, name)
	}
	next, err := base64.StdEncoding.DecodeString(secret)
	if err != nil {
		return directory.AppHook{}, wire.Errorf(wire.CodeBadRequest, "the secret is no base64")
	}
	secrets := [][]byte{next, h.Secrets[0]}
	if len(next) == 0 { // the newest alone
		secrets = h.Secrets[:1]
	}
	return directory.AppHook{App: app.Name, Hook: directory.Hook{Name: name, Secrets: secrets}}, nil
}

func (n *Node) listHooks(ctx context.Context, name string) ([]HookInfo, error) {
	app, ok := n.dir.state().App(name)
	if !ok {
		return nil, wire.Errorf(wire.CodeNotFound, "there is no app %q", name)
	}
	infos := []HookInfo{}
	stats := gather(ctx, n, &wire.Query{What: queryHooksHere, App: name}, n.hooks.courier.Stats(name))
	for _, h := range app.Hooks {
		h.Secrets = nil
		info := HookInfo{Hook: h}
		for _, s := range stats {
			if s.Hook == h.Name {
				info.Rooms += s.Rooms
				info.Failure = max(info.Failure, s.Failure)
			}
		}
		infos = append(infos, info)
	}
	return infos, nil
}

// testHook has this node call a hook as it would, with an event that says nothing.
func (n *Node) testHook(ctx context.Context, app, name string) (HookTest, error) {
	is, _ := n.dir.state().App(app)
	h, ok := is.Hook(name)
	if !ok || h.URL == "" {
		return HookTest{}, wire.Errorf(wire.CodeNotFound, "app %q has no webhook %q", app, name)
	}
	began := time.Now()
	err := n.hooks.caller.Test(ctx, h, app)
	test := HookTest{Node: n.cfg.Node, Ms: time.Since(began).Milliseconds()}
	if err != nil {
		test.Failure = err.Error()
	}
	return test, nil
}
