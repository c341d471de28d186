package webhook

import (
	"slices"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/hook"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/core/sendcheck"
	"github.com/starling-im/starling/internal/feature/filter"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// loadingRetryDelay is the retry hint for a command that a function may have to check, once it is loaded.
const loadingRetryDelay = 100 * time.Millisecond

// PreSend returns the step that applies an app's filters, beforeSend functions and pre-send hooks
// to a client's command, and marks the command if a webhook subscribes to it.
func (s *Service) PreSend() router.Step {
	return router.Step{Name: "webhook", Plan: s.plan}
}

func (s *Service) plan(c room.Command) (router.Plan, error) {
	if c.ID.Room == room.InboxID(c.User) { // inboxes are internal
		return router.Plan{Command: c}, nil
	}
	if isChecked(&c) && s.cfg.Functions.Loading(c.ID.App) {
		return router.Plan{}, wire.Errorf(wire.CodeUnavailable, "this node is still loading the settings of app %q, and cannot check messages", c.ID.App).After(loadingRetryDelay)
	}
	hooks, functions := s.hooks(c.ID.App), s.cfg.Functions.HasBeforeSend(c.ID.App)
	if len(hooks) == 0 && !functions {
		return router.Plan{Command: c}, nil
	}
	policy := s.cfg.Filters.Of(c.ID.App)
	c.Owed = owed(hooks, &c)
	if err := s.filterReasoning(policy, &c); err != nil {
		return router.Plan{}, err
	}
	if err := policy.CheckNames(&c); wire.Code(err) == wire.CodeRejected {
		return s.cfg.Router.Reject(c, err)
	} else if err != nil {
		return router.Plan{}, err
	}
	checked := isChecked(&c)
	v := &verdict{enabled: s.cfg.Router.SupportsOptions()}
	if checked && !c.UsesE2EE() {
		filtered := c
		var err error
		if filtered.Content, err = policy.Content(&c); err == nil {
			filtered.Detail, err = policy.Extras(c.Detail)
		}
		if c, err = v.apply(c, filtered, err); err != nil {
			return router.Plan{}, err
		}
	}
	plan, callsOut := router.Plan{Command: c}, functions || slices.ContainsFunc(hooks, isPreSend)
	if checked {
		plan.MapError = v.mapError
	}
	if checked && callsOut && v.rejection == nil {
		plan.Wait = func(c room.Command) (room.Command, error) {
			after, err := s.callPreSend(hooks, c)
			return v.apply(c, after, err)
		}
	}
	if c.Kind == room.Invite {
		plan.Wait = s.filterInvitee(policy, &c)
	}
	return plan, nil
}

func owed(hooks []directory.Hook, c *room.Command) bool {
	imported := c.Detail.Imported() // history does not trigger webhooks
	return !imported && (subscribed(hooks, c.Kind) || c.Options&room.AppointSuccessor != 0 && subscribed(hooks, room.Appoint))
}

func isPreSend(h directory.Hook) bool { return h.Kind == directory.BeforeSend }

// callPreSend passes a command through the app's functions, and then through pre-send hooks in order.
func (s *Service) callPreSend(hooks []directory.Hook, c room.Command) (_ room.Command, err error) {
	original := c.Content
	if c, err = s.cfg.Functions.BeforeSend(s.cfg.Tasks.Context(), c); err != nil {
		return c, err
	}
	for _, h := range hooks {
		check, ok := sendcheck.OfHook(h)
		if !ok || s.cfg.Cluster.State().Rehearsal() { // a rehearsal calls no backend
			continue
		}
		h.FailOpen = check.FailsOpen(s.cfg.Cluster.AtSite())
		if c, err = s.asker.Ask(s.cfg.Tasks.Context(), h, c, s.cfg.Cluster.Now()); err != nil {
			return c, err
		}
	}
	if c.Detail != nil && c.Detail.Stream.IsOpen() || c.Detail.CallState(c.Kind) != "" { // it has no text from its user
		c.Content = original
	}
	return c, nil
}

// hasUserText reports whether a command is a message, or has other text that users see.
func hasUserText(c *room.Command) bool {
	switch c.Kind {
	case room.Message, room.Action, room.Edit:
		return true
	case room.Set:
		key := c.Detail.Key
		return c.Content != "" && !room.IsRule(key) && key != room.SettingHistory && key != room.SettingArchived
	}
	return c.Content != ""
}

// subscribed reports whether one of the hooks is a webhook that wants events of a kind.
func subscribed(hooks []directory.Hook, kind room.Kind) bool {
	return slices.ContainsFunc(hooks, func(h directory.Hook) bool { return h.Kind == directory.Webhook && hook.Wants(h, kind) })
}

// withoutExtras returns a command's detail without metadata and attachments.
func withoutExtras(c *room.Command) *room.Detail {
	switch {
	case !filter.HasExtras(c.Detail):
		return c.Detail
	case c.Kind != room.Edit: // a detail must not be empty, and a message needs none
		return nil
	}
	detail := *c.Detail
	detail.Metadata = ""
	return &detail
}
