package api

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/gateway/apiv1"
	"github.com/starling-im/starling/wire"
)

// hookKinds are the names of the kinds of hooks in the directory.
var hookKinds = map[apiv1.HookKind]string{
	apiv1.HookKind_HOOK_KIND_WEBHOOK: directory.Webhook, apiv1.HookKind_HOOK_KIND_BEFORE_SEND: directory.BeforeSend, apiv1.HookKind_HOOK_KIND_FILTER: directory.Filter,
}

// hooksOf asks something whose answer is the hooks of an app.
func hooksOf[A any](ctx context.Context, op admin.Op[A, []admin.HookInfo], args A, entriesOf func(*admin.HookInfo) error) (hooks []*apiv1.Hook, err error) {
	infos, err := query(ctx, op, args)
	if err != nil {
		return nil, err
	}
	for _, h := range infos {
		if entriesOf != nil {
			if err := entriesOf(&h); err != nil {
				return nil, err
			}
		}
		is := &apiv1.Hook{
			Name: h.Name, Url: h.URL, Events: h.Events, Batch: uint32(h.Batch), WithinMs: uint32(h.WithinMs), Closed: h.Closed,
			FailOpen: h.FailOpen, FailOpenAtSites: h.FailOpenAtSites,
			Words: h.Words, Domains: h.Domains, Mask: h.Mask, WaitingRooms: uint32(h.Rooms), Failure: cmp.Or(h.Warning, h.Failure),
		}
		for kind, name := range hookKinds {
			if name == h.Kind {
				is.Kind = kind
			}
		}
		hooks = append(hooks, is)
	}
	return hooks, nil
}

// storedEntries returns a function that loads the entries of an app's large filters.
func storedEntries(ctx context.Context, app string) func(*admin.HookInfo) error {
	return func(h *admin.HookInfo) error {
		return h.LoadEntries(app, func(a admin.FilterEntriesArgs) (admin.FilterPage, error) { return query(ctx, admin.FilterEntries, a) })
	}
}

func (service) ListHooks(ctx context.Context, r *apiv1.ListHooksRequest) (*apiv1.ListHooksResponse, error) {
	hooks, err := hooksOf(ctx, admin.Hooks, admin.AppArgs{App: r.App}, storedEntries(ctx, r.App))
	return &apiv1.ListHooksResponse{Hooks: hooks}, err
}

// hookIn returns the hook of a name, nil if it is not there.
func hookIn(hooks []*apiv1.Hook, name string) *apiv1.Hook {
	if i := slices.IndexFunc(hooks, func(h *apiv1.Hook) bool { return h.Name == name }); i >= 0 {
		return hooks[i]
	}
	return nil
}

func (service) SetHook(ctx context.Context, r *apiv1.SetHookRequest) (*apiv1.Hook, error) {
	h := r.Hook
	if h == nil || hookKinds[h.Kind] == "" {
		return nil, wire.Errorf(wire.CodeBadRequest, "SetHook requires hook, with one of these kinds: %s", values(apiv1.HookKind(0).Descriptor()))
	}
	there, err := hooksOf(ctx, admin.Hooks, admin.AppArgs{App: r.App}, nil)
	if err != nil {
		return nil, err
	}
	is := directory.Hook{
		Name: h.Name, Kind: hookKinds[h.Kind], URL: h.Url, Events: h.Events, Batch: int(h.Batch), WithinMs: int(h.WithinMs), Closed: h.Closed,
		Words: h.Words, Domains: h.Domains, Mask: h.Mask, FailOpen: h.FailOpen, FailOpenAtSites: h.FailOpenAtSites,
	}
	secret, err := secretOf(h.Secret)
	if err != nil {
		return nil, err
	}
	if was := hookIn(there, h.Name); is.Kind == directory.Filter || was != nil && was.Url != "" {
		secret = nil // it has none, or keeps its own
	} else {
		is.Secrets = [][]byte{secret}
	}
	set, err := hookAfter(ctx, h.Name, secret, admin.PutHook, admin.PutHookArgs{ID: rand.Text(), App: r.App, Hook: is})
	if err == nil {
		set.Words, set.Domains = h.Words, h.Domains // the node omits large lists
	}
	return set, err
}

// hookAfter changes a hook, and returns it with its secret if that is new.
func hookAfter[A any](ctx context.Context, name string, secret []byte, op admin.Op[A, []admin.HookInfo], args A) (*apiv1.Hook, error) {
	hooks, err := hooksOf(ctx, op, args, nil)
	if err != nil {
		return nil, err
	}
	is := hookIn(hooks, name)
	if is == nil {
		return nil, wire.Errorf(wire.CodeConflict, "hook %q was deleted by a concurrent request", name)
	}
	if secret != nil {
		is.Secret = secretPrefix + base64.StdEncoding.EncodeToString(secret)
	}
	return is, nil
}

// secretPrefix is before the base64 of a secret, by Standard Webhooks.
const secretPrefix = "whsec_"

// secretOf returns the secret that a caller has made, or makes one.
func secretOf(given string) ([]byte, error) {
	if given == "" {
		secret := make([]byte, 32)
		_, _ = rand.Read(secret) // it never fails
		return secret, nil
	}
	secret, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(given, secretPrefix))
	if err != nil || len(secret) == 0 {
		return nil, wire.Errorf(wire.CodeBadRequest, "invalid secret: must be %s followed by base64", secretPrefix)
	}
	return secret, nil
}

func (service) DeleteHook(ctx context.Context, r *apiv1.DeleteHookRequest) (*apiv1.ListHooksResponse, error) {
	there, err := hooksOf(ctx, admin.Hooks, admin.AppArgs{App: r.App}, nil)
	if err != nil {
		return nil, err
	}
	is := hookIn(there, r.Name)
	filter := is != nil && is.Kind == apiv1.HookKind_HOOK_KIND_FILTER
	hooks, err := hooksOf(ctx, admin.DeleteHook, admin.DeleteHookArgs{ID: rand.Text(), App: r.App, Name: r.Name, Filter: filter}, storedEntries(ctx, r.App))
	return &apiv1.ListHooksResponse{Hooks: hooks}, err
}

func (service) RotateHookSecret(ctx context.Context, r *apiv1.RotateHookSecretRequest) (*apiv1.Hook, error) {
	args := admin.RotateHookSecretArgs{ID: rand.Text(), App: r.App, Name: r.Name}
	if r.End {
		return hookAfter(ctx, r.Name, nil, admin.RotateHookSecret, args)
	}
	secret, err := secretOf(r.Secret)
	if err != nil {
		return nil, err
	}
	args.Secret = base64.StdEncoding.EncodeToString(secret)
	return hookAfter(ctx, r.Name, secret, admin.RotateHookSecret, args)
}

func (service) TestHook(ctx context.Context, r *apiv1.TestHookRequest) (*apiv1.TestHookResponse, error) {
	is, err := query(ctx, admin.TestHook, admin.TestHookArgs{App: r.App, Name: r.Name})
	return &apiv1.TestHookResponse{Node: is.Node, TookMs: uint32(is.Ms), Failure: is.Failure}, err
}

func (service) ReplayHook(ctx context.Context, r *apiv1.ReplayHookRequest) (*apiv1.ReplayHookResponse, error) {
	from := fmt.Sprint("seq=", r.FromSeq)
	if r.FromTime != nil {
		from = fmt.Sprint("ms=", max(0, millis(r.FromTime)))
	}
	if (r.FromSeq > 0) == (r.FromTime != nil) || r.FromSeq > 0 && r.Room == "" {
		return nil, wire.Errorf(wire.CodeBadRequest, "set either from_seq and room, or from_time")
	}
	args := admin.ReplayHookArgs{App: r.App, Name: r.Name, From: from}
	switch {
	case r.Room != "" && r.PageToken != "":
		return nil, errPage(r.PageToken)
	case r.Room != "":
		args.Room = &r.Room
	case r.PageToken != "":
		args.Room, args.After = &r.PageToken, true
	}
	is, err := query(ctx, admin.ReplayHook, args)
	return &apiv1.ReplayHookResponse{Rooms: uint32(is.Rooms), NextPageToken: is.Last}, err
}
