package directory

import (
	"bytes"
	"regexp"
	"slices"
)

// Hook is a way in which an app's own backend hears of what happens in its rooms, or has
// a say. Since format 6.
type Hook struct {
	Name string `json:"name"` // unique in the app
	Kind string `json:"kind"` // Webhook, BeforeSend or Filter

	// Of Webhook and BeforeSend.
	URL string `json:"url,omitempty"`
	// Secrets sign the requests, the newest first: two while one is replaced.
	Secrets [][]byte `json:"secrets,omitempty"`

	// Of Webhook. Events are the kinds that it wants; none = all. Since is when it came, Unix ms.
	// Batch is how many events a request may have; 0 = one, which is not in a list then.
	Events []string `json:"events,omitempty"`
	Since  int64    `json:"since,omitzero"`
	Batch  int      `json:"batch,omitzero"`
	// Disabled is set when a webhook responds with 410 Gone, until the hook is put again.
	// Since format 7.
	Disabled bool `json:"disabled,omitzero"`

	// Of BeforeSend. WithinMs is how long it has for its answer; Closed refuses messages
	// without one.
	WithinMs int  `json:"within_ms,omitzero"`
	Closed   bool `json:"closed,omitzero"`

	// Of Filter. Words and Domains are what messages must not have; Mask covers it instead.
	Words   []string `json:"words,omitempty"`
	Domains []string `json:"domains,omitempty"`
	Mask    bool     `json:"mask,omitzero"`
	// Stored says that a filter's words and domains are in the app's store, and not here.
	// Nodes set it for large lists. Since format 7.
	Stored bool `json:"stored,omitzero"`
}

// The kinds of Hook.
const (
	Webhook    = "webhook"     // is told of events
	BeforeSend = "before_send" // is asked before a message is committed
	Filter     = "filter"      // is a list of what no message may have
)

// AppHook is a hook of one app, known by its name.
type AppHook struct {
	App  string `json:"app"`
	Hook Hook   `json:"hook"`
}

// The bounds of hooks.
const (
	maxHooks = 16
	// hooksBytes bounds what all hooks of an app say, in bytes: the app has to fit into a message.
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

// DisableHook returns the change that disables a webhook, unless its URL has changed.
func DisableHook(app string, h Hook) Change {
	return Change{PutHook: AppHook{App: app, Hook: Hook{Name: h.Name, URL: h.URL, Disabled: true}}}
}

func (s *State) putHook(p AppHook) *Refusal {
	a, ok := s.apps[p.App]
	if !ok {
		return refuse(CodeNotFound, "app %q not found", p.App)
	}
	i, is := a.hook(p.Hook.Name), p.Hook
	a.Hooks = slices.Clone(a.Hooks)
	switch {
	case is.Kind == "" && is.Disabled && i >= 0:
		if a.Hooks[i].URL != is.URL {
			return refuse(CodeConflict, "the URL of hook %q was changed concurrently", is.Name)
		}
		a.Hooks[i].Disabled = true
	case is.Kind == "" && (i < 0 || !sameHook(is, Hook{Secrets: is.Secrets})):
		return refuse(CodeNotFound, "hook %q not found in app %q", is.Name, p.App)
	case is.Kind == "" && len(is.Secrets) == 0:
		a.Hooks = slices.Delete(a.Hooks, i, i+1)
	case is.Kind == "":
		was := a.Hooks[i].Secrets
		switch at := slices.IndexFunc(was, func(s []byte) bool { return bytes.Equal(s, is.Secrets[0]) }); {
		case at > 0:
			return refuse(CodeConflict, "the secret of hook %q was changed concurrently", is.Name)
		case at == 0 && len(is.Secrets) > 1: // the answer was lost, and it is given again
			is.Secrets = was
		case at < 0 && len(was) > 0: // the one before holds until the new one is given alone
			is.Secrets = [][]byte{is.Secrets[0], was[0]}
		}
		a.Hooks[i].Secrets = is.Secrets
	case i < 0:
		a.Hooks = append(a.Hooks, is)
	case (a.Hooks[i].Kind == Filter) != (is.Kind == Filter):
		return refuse(CodeConflict, "app %q already has a %s named %q: delete it, or use a different name", p.App, a.Hooks[i].Kind, is.Name)
	default:
		if len(is.Secrets) == 0 {
			is.Secrets = a.Hooks[i].Secrets
		}
		a.Hooks[i] = is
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
	is := Hook{Name: h.Name, Kind: h.Kind}
	switch h.Kind {
	case Webhook:
		is.Events, is.Since, is.Batch, is.Disabled = h.Events, h.Since, h.Batch, h.Disabled
		if h.Batch < 0 || h.Batch > maxBatch {
			return refuse(CodeBadRequest, "hook %q has the invalid batch size %d: must be between 1 and %d", h.Name, h.Batch, maxBatch)
		}
	case BeforeSend:
		is.WithinMs, is.Closed = h.WithinMs, h.Closed
		if h.WithinMs < 1 || h.WithinMs > maxWithinMs {
			return refuse(CodeBadRequest, "hook %q has the invalid timeout %d ms: must be between 1 and %d", h.Name, h.WithinMs, maxWithinMs)
		}
	case Filter:
		is.Mask, is.Stored = h.Mask, h.Stored
		if h.Stored {
			break
		}
		if is.Words, is.Domains = h.Words, h.Domains; len(h.Words)+len(h.Domains) == 0 {
			return refuse(CodeBadRequest, "filter %q requires at least one word or domain", h.Name)
		}
	default:
		return refuse(CodeBadRequest, "hook %q has the unknown kind %q", h.Name, h.Kind)
	}
	if h.Kind != Filter {
		is.URL, is.Secrets = h.URL, h.Secrets
		if len(h.URL) > urlBytes || !callable.MatchString(h.URL) {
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
	if !sameHook(h, is) {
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

// callable are the URLs of hooks. A pattern, since all releases must refuse the same ones.
var callable = regexp.MustCompile(`^https?://[^/?#@[:space:][:cntrl:]]+(/[^#[:space:][:cntrl:]]*)?$`)

func sameHook(a, b Hook) bool {
	return a.URL == b.URL && len(a.Secrets) == len(b.Secrets) && len(a.Events) == len(b.Events) && a.Since == b.Since && a.Batch == b.Batch && a.Disabled == b.Disabled &&
		a.WithinMs == b.WithinMs && a.Closed == b.Closed && len(a.Words) == len(b.Words) && len(a.Domains) == len(b.Domains) && a.Mask == b.Mask && a.Stored == b.Stored
}
