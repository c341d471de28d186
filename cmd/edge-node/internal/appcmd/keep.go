package appcmd

import (
	"context"
	"fmt"
	"slices"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/directory"
)

// keepRule fills in the flags that rules put omits from the app's rule with the same pattern.
func (a *app) keepRule(
	ctx context.Context, k *cli.Keeper, app, pattern string, class *cli.ClassFlags, transit *bool,
) error {
	is, err := a.FindApp(ctx, app)
	i := slices.IndexFunc(is.Rules, func(r directory.Rule) bool { return r.Pattern == pattern })
	if err != nil || i < 0 {
		return err
	}
	stored := is.Rules[i]
	cli.Keep(k, "survive", &class.Survive, stored.Survive)
	cli.Keep(k, "allow", &class.Allow, stored.Allow)
	cli.Keep(k, "forbid", &class.Forbid, stored.Forbid)
	cli.Keep(k, "transit", transit, stored.Transit && !stored.ForHomes) // no operator gave that rule the flag
	k.Report(a.App)
	return nil
}

// keepFilter fills in the flags that filters put omits from the app's filter with the same name.
func (a *app) keepFilter(ctx context.Context, k *cli.Keeper, app string, h *directory.Hook) error {
	hooks, err := cli.CallOp(ctx, a.App, admin.Hooks, admin.AppArgs{App: app})
	i := slices.IndexFunc(hooks, func(x admin.HookInfo) bool { return x.Name == h.Name && x.Kind == h.Kind })
	if err != nil || i < 0 {
		return err
	}
	stored := hooks[i]
	if k.Keeps("words", "file") || k.Keeps("domains") {
		if stored.Failure != "" {
			return fmt.Errorf("cannot keep the entries of filter %q: %s; to replace them, add --reset words,domains",
				h.Name, cli.Printable(stored.Failure))
		}
		err = stored.LoadEntries(app, func(args admin.FilterEntriesArgs) (admin.FilterPage, error) {
			return cli.CallOp(ctx, a.App, admin.FilterEntries, args)
		})
		if err != nil {
			return err
		}
	}
	cli.Keep(k, "words", &h.Words, stored.Words, "file")
	cli.Keep(k, "domains", &h.Domains, stored.Domains)
	cli.Keep(k, "mask", &h.Mask, stored.Mask)
	k.Report(a.App)
	return nil
}
