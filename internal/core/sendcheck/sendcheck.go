// Package sendcheck decides what becomes of a message if its pre-send hook or beforeSend function fails.
//
// A check fails closed unless its operator chose otherwise. Sites are the exception: they may be unable to
// run it. So a check and such a site are not combined before the operator has chosen. A pair without that
// choice is older than the rule, or comes from a restore, and fails open at the site.
package sendcheck

import (
	"fmt"
	"slices"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/wire"
)

// Check is a pre-send hook or a function's beforeSend.
type Check struct {
	Name     string
	Function bool
	// CallsOut reports whether it may need another server.
	CallsOut bool
	// Closed, Open and OpenAtSites are the operator's choice. At most one is set.
	Closed, Open, OpenAtSites bool
}

// OfHook returns the check of a hook. ok is false for a webhook or a filter.
func OfHook(h directory.Hook) (c Check, ok bool) {
	c = Check{Name: h.Name, CallsOut: true, Closed: h.Closed, Open: h.FailOpen, OpenAtSites: h.FailOpenAtSites}
	return c, h.Kind == directory.BeforeSend
}

// OfFunction returns the check of a function. ok is false if it does not export beforeSend.
func OfFunction(f *admin.Function) (c Check, ok bool) {
	return Check{
		Name: f.Name, Function: true, CallsOut: len(f.Hosts) > 0,
		Closed: f.FailClosed, Open: f.FailOpen, OpenAtSites: f.FailOpenAtSites,
	}, f.Has(admin.ExportBeforeSend)
}

// All returns the checks among an app's hooks and functions.
func All(hooks []directory.Hook, functions []admin.FunctionInfo) (checks []Check) {
	for _, h := range hooks {
		if c, ok := OfHook(h); ok {
			checks = append(checks, c)
		}
	}
	for i := range functions {
		if c, ok := OfFunction(&functions[i].Function); ok {
			checks = append(checks, c)
		}
	}
	return checks
}

// String names the check for an operator.
func (c Check) String() string {
	if c.Function {
		return "function " + c.Name
	}
	return "pre-send hook " + c.Name
}

// Chosen reports whether the operator has said what a failure does.
func (c Check) Chosen() bool { return c.Closed || c.Open || c.OpenAtSites }

// FailsOpen reports whether a node accepts a message that the check has failed to examine.
func (c Check) FailsOpen(atSite bool) bool {
	if !atSite {
		return c.Open
	}
	undecided := c.CallsOut && !c.Closed
	return c.Open || c.OpenAtSites || undecided
}

// BypassedAt reports whether a site can accept unchecked messages, although the operator has not allowed it.
func (c Check) BypassedAt(site directory.Site) bool {
	return !c.Open && !c.OpenAtSites && (site.Limited || c.FailsOpen(true))
}

// Bypasses returns the sites of an app at which the check is bypassed.
func (c Check) Bypasses(state *directory.State, app string) []directory.Site {
	return slices.DeleteFunc(state.Sites(), func(site directory.Site) bool {
		return site.Removed != 0 || !site.HasApp(app) || !c.BypassedAt(site)
	})
}

// Admit returns an error if storing c would let a site bypass it. old is the check that c replaces, or nil.
// A site that bypasses old already is no obstacle, so that an operator can still update an older check.
func (c Check) Admit(state *directory.State, app string, old *Check) error {
	for _, site := range c.Bypasses(state, app) {
		if old == nil || !old.BypassedAt(site) {
			return c.Refusal(app, site)
		}
	}
	return nil
}

// Refusal returns the error for a site that would bypass the check.
func (c Check) Refusal(app string, site directory.Site) error {
	verb, closed := "put the hook", "--closed"
	if c.Function {
		verb, closed = "deploy the function", "--fail-closed"
	}
	advice := fmt.Sprintf("%s with --fail-open-at-sites to accept unchecked messages there", verb)
	if site.Limited {
		return wire.Errorf(wire.CodeConflict, "the limited site %q would skip the %v of app %q: %s",
			site.Name, c, app, advice)
	}
	return wire.Errorf(wire.CodeConflict,
		"the %v of app %q can fail while site %q is cut off: %s, or with %s to make them wait",
		c, app, site.Name, advice, closed)
}

// Validate returns an error if the operator's choices contradict each other.
func (c Check) Validate() error {
	if c.Closed && (c.Open || c.OpenAtSites) || c.Open && c.OpenAtSites {
		return wire.Errorf(wire.CodeBadRequest,
			"the %v can fail closed, fail open, or fail open at sites: choose only one", c)
	}
	return nil
}
