package directory

import (
	"bytes"
	"regexp"
	"slices"
)

// Hook configures one of an app's webhooks, pre-send hooks or content filters. Since directory format 6.
type Hook struct {
	Name string `json:"name"` // unique in the app
	Kind string `json:"kind"` // Webhook, BeforeSend or Filter

	// URL is the endpoint of a Webhook or BeforeSend hook.
	URL string `json:"url,omitempty"`
	// Secrets sign the requests, newest first. There are two during a rotation.
	Secrets [][]byte `json:"secrets,omitempty"`

	// For a Webhook: Events lists the event kinds to deliver; empty = all. Since is when the hook
	// was added, in Unix milliseconds. Batch is the maximum number of events in a request; 0 sends
	// single events, not wrapped in a list.
	Events []string `json:"events,omitempty"`
	Since  int64    `json:"since,omitzero"`
	Batch  int      `json:"batch,omitzero"`
	// Disabled is set when a webhook responds with 410 Gone, until the hook is put again.
	// Since directory format 7.
	Disabled bool `json:"disabled,omitzero"`

	// For BeforeSend: WithinMs is the response timeout. A message is refused if the hook does not
	// answer, and Closed says that this also holds at sites.
	WithinMs int  `json:"within_ms,omitzero"`
	Closed   bool `json:"closed,omitzero"`
	// FailOpen accepts such a message on every node, and FailOpenAtSites on the nodes of sites. They
	// need feature level 8.
	FailOpen        bool `json:"fail_open,omitzero"`
	FailOpenAtSites bool `json:"fail_open_at_sites,omitzero"`

	// For a Filter: a message that contains any of Words or Domains is refused. With Mask, the
	// matches are masked instead.
	Words   []string `json:"words,omitempty"`
	Domains []string `json:"domains,omitempty"`
	Mask    bool     `json:"mask,omitzero"`
	// Stored says that a filter's words and domains are in the app's store, and not here.
	// Nodes set it for large lists. Since directory format 7.
	Stored bool `json:"stored,omitzero"`
}

// The kinds of Hook.
const (
	Webhook    = "webhook"     // receives committed events
	BeforeSend = "before_send" // is called to approve a message before it is committed
	Filter     = "filter"      // blocks or masks listed words and domains
)

// AppHook is a hook of one app. The hook's name identifies it.
type AppHook struct {
	App  string `json:"app"`
	Hook Hook   `json:"hook"`
}

// Limits of hooks.
const (
	maxHooks = 16
	// hooksBytes limits the total size of an app's hooks, because the app must fit into one
	// message.
	hooksBytes  = 12 << 10
	maxWithinMs = 5000
	maxSecrets  = 2
	maxBatch    = 100
)

// Hook returns a hook of the app by its name.
func (a App) Hook(name string) (Hook, bool) {
	if i := a.hook(name); i >= 0 {
		return a.Hooks[i], true
	}
	return Hook{}, false
}

// hook returns the index of the app's hook of that name, -1 if there is none.
func (a App) hook(name string) int {
	return slices.IndexFunc(a.Hooks, func(h Hook) bool { return h.Name == name })
}

func (a App) hasDisabledHook() bool {
	return slices.ContainsFunc(a.Hooks, func(h Hook) bool { return h.Disabled })
}

func (h Hook) needsLevel8() bool { return h.FailOpen || h.FailOpenAtSites }

// DisableHook returns the change that disables a webhook, unless its URL has changed.
func DisableHook(app string, h Hook) Change {
	return Change{PutHook: AppHook{App: app, Hook: Hook{Name: h.Name, URL: h.URL, Disabled: true}}}
}

func (s *State) putHook(p AppHook) *Refusal {
	a, ok := s.apps[p.App]
	if !ok {
		return refuse(CodeNotFound, "app %q not found", p.App)
	}
	i, hook := a.hook(p.Hook.Name), p.Hook
	a.Hooks = slices.Clone(a.Hooks)
	switch {
	case hook.Kind == "" && hook.Disabled && i >= 0:
		if a.Hooks[i].URL != hook.URL {
			return refuse(CodeConflict, "the URL of hook %q was changed concurrently", hook.Name)
		}
		a.Hooks[i].Disabled = true
	case hook.Kind == "" && (i < 0 || !sameHook(hook, Hook{Secrets: hook.Secrets})):
		return refuse(CodeNotFound, "hook %q not found in app %q", hook.Name, p.App)
	case hook.Kind == "" && len(hook.Secrets) == 0:
		a.Hooks = slices.Delete(a.Hooks, i, i+1)
	case hook.Kind == "":
		was := a.Hooks[i].Secrets
		switch at := slices.IndexFunc(was, func(s []byte) bool { return bytes.Equal(s, hook.Secrets[0]) }); {
		case at > 0:
			return refuse(CodeConflict, "the secret of hook %q was changed concurrently", hook.Name)
		case at == 0 && len(hook.Secrets) > 1: // a retry after a lost response
			hook.Secrets = was
		case at < 0 && len(was) > 0: // keep the previous secret until the new one is put again on its own
			hook.Secrets = [][]byte{hook.Secrets[0], was[0]}
		}
		a.Hooks[i].Secrets = hook.Secrets
	case i < 0:
		a.Hooks = append(a.Hooks, hook)
	case (a.Hooks[i].Kind == Filter) != (hook.Kind == Filter):
		return refuse(CodeConflict, "app %q already has a %s named %q: delete it, or use a different name", p.App, a.Hooks[i].Kind, hook.Name)
	default:
		if len(hook.Secrets) == 0 {
			hook.Secrets = a.Hooks[i].Secrets
		}
		a.Hooks[i] = hook
	}
	s.replaceApp(a)
	return nil
}

func checkHooks(a App) *Refusal {
	if len(a.Hooks) > maxHooks {
		return refuse(CodeTooMany, "app %q has %d hooks, the limit is %d", a.Name, len(a.Hooks), maxHooks)
	}
	if a.Name == SystemApp && len(a.Hooks) > 0 {
		return refuse(CodeBadRequest, "the system app %q cannot have hooks", a.Name)
	}
	size := 0
	for i, h := range a.Hooks {
		if r := first(checkName("hook", h.Name, nameBytes), checkHook(h)); r != nil {
			return r
		}
		if a.hook(h.Name) != i {
			return refuse(CodeConflict, "duplicate hook %q in app %q", h.Name, a.Name)
		}
		for _, s := range slices.Concat([]string{h.URL}, h.Events, h.Words, h.Domains) {
			size += len(s) + 3 // quotes and a comma
		}
	}
	if size > hooksBytes {
		return refuse(CodeTooMany, "the hooks of app %q use %d bytes, the limit is %d", a.Name, size, hooksBytes)
	}
	return nil
}

func checkHook(h Hook) *Refusal {
	allowed := Hook{Name: h.Name, Kind: h.Kind}
	switch h.Kind {
	case Webhook:
		allowed.Events, allowed.Since, allowed.Batch, allowed.Disabled = h.Events, h.Since, h.Batch, h.Disabled
		if h.Batch < 0 || h.Batch > maxBatch {
			return refuse(CodeBadRequest, "hook %q has the invalid batch size %d: must be between 1 and %d", h.Name, h.Batch, maxBatch)
		}
	case BeforeSend:
		allowed.WithinMs, allowed.Closed = h.WithinMs, h.Closed
		allowed.FailOpen, allowed.FailOpenAtSites = h.FailOpen, h.FailOpenAtSites
		if h.WithinMs < 1 || h.WithinMs > maxWithinMs {
			return refuse(CodeBadRequest, "hook %q has the invalid timeout %d ms: must be between 1 and %d", h.Name, h.WithinMs, maxWithinMs)
		}
	case Filter:
		allowed.Mask, allowed.Stored = h.Mask, h.Stored
		if h.Stored {
			break
		}
		if allowed.Words, allowed.Domains = h.Words, h.Domains; len(h.Words)+len(h.Domains) == 0 {
			return refuse(CodeBadRequest, "filter %q requires at least one word or domain", h.Name)
		}
	default:
		return refuse(CodeBadRequest, "hook %q has the unknown kind %q", h.Name, h.Kind)
	}
	if h.Kind != Filter {
		allowed.URL, allowed.Secrets = h.URL, h.Secrets
		if len(h.URL) > urlBytes || !hookURL.MatchString(h.URL) {
			return refuse(CodeBadRequest, "hook %q requires an http or https URL of at most %d bytes, got %q", h.Name, urlBytes, h.URL)
		}
		if len(h.Secrets) == 0 || len(h.Secrets) > maxSecrets {
			return refuse(CodeBadRequest, "hook %q has %d secrets: must have between 1 and %d", h.Name, len(h.Secrets), maxSecrets)
		}
		for _, s := range h.Secrets {
			if len(s) < 24 || len(s) > 64 {
				return refuse(CodeBadRequest, "hook %q has a secret of %d bytes: must have between 24 and 64", h.Name, len(s))
			}
		}
	}
	if !sameHook(h, allowed) {
		return refuse(CodeBadRequest, "hook %q sets fields that are not allowed for a %s", h.Name, h.Kind)
	}
	for _, list := range [][]string{h.Events, h.Words, h.Domains} {
		for _, s := range list {
			if r := checkName("an entry of hook "+h.Name, s, nameBytes); r != nil {
				return r
			}
		}
	}
	return nil
}

// hookURL matches valid hook URLs. It is a pattern because all releases must refuse the same URLs.
var hookURL = regexp.MustCompile(`^https?://[^/?#@[:space:][:cntrl:]]+(/[^#[:space:][:cntrl:]]*)?$`)

func sameHook(a, b Hook) bool {
	return a.URL == b.URL && len(a.Secrets) == len(b.Secrets) && len(a.Events) == len(b.Events) && a.Since == b.Since && a.Batch == b.Batch && a.Disabled == b.Disabled &&
		a.FailOpen == b.FailOpen && a.FailOpenAtSites == b.FailOpenAtSites &&
		a.WithinMs == b.WithinMs && a.Closed == b.Closed && len(a.Words) == len(b.Words) && len(a.Domains) == len(b.Domains) && a.Mask == b.Mask && a.Stored == b.Stored
}
