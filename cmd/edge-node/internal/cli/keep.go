package cli

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/wire"
)

// resetAll is the value of --reset that keeps nothing.
const resetAll = "all"

// A Keeper makes a put or deploy command keep the stored value of each flag that it omits. The
// operations replace all settings, so repeating such a command would otherwise drop a restriction.
type Keeper struct {
	changed func(flag string) bool
	reset   resetList
	kept    []string
}

// NewKeeper adds the flag --reset to a command. names are the settings that can be kept, by their flags.
func NewKeeper(cmd *cobra.Command, names ...string) *Keeper {
	k := &Keeper{changed: cmd.Flags().Changed, reset: resetList{valid: append(slices.Clip(names), resetAll)}}
	cmd.Flags().Var(&k.reset, "reset", "settings to drop instead of keeping them: "+strings.Join(names, ", ")+" or all")
	complete := cobra.FixedCompletions(k.reset.valid, cobra.ShellCompDirectiveNoFileComp)
	Must(cmd.RegisterFlagCompletionFunc("reset", complete))
	return k
}

// Keeps reports whether the command neither resets the setting name, nor has that flag or one of the
// others that set it.
func (k *Keeper) Keeps(name string, others ...string) bool {
	reset := slices.Contains(k.reset.names, name) || slices.Contains(k.reset.names, resetAll)
	return !reset && !k.changed(name) && !slices.ContainsFunc(others, k.changed)
}

// Keep sets *value to stored if k keeps the setting.
func Keep[T any](k *Keeper, name string, value *T, stored T, others ...string) {
	if !k.Keeps(name, others...) {
		return
	}
	if !reflect.DeepEqual(*value, stored) {
		k.kept = append(k.kept, name)
	}
	*value = stored
}

// KeepChoice is Keep for switches that exclude each other: giving one of them drops the others.
func KeepChoice(k *Keeper, names []string, values []*bool, stored ...bool) {
	for i, name := range names {
		Keep(k, name, values[i], stored[i], names...)
	}
}

// Report names the kept settings on standard error, because permissions persist too. Call it before
// the change, which a kept setting can cause to fail.
func (k *Keeper) Report(a *App) {
	if len(k.kept) > 0 {
		fmt.Fprintf(a.Stderr, "edge-node: keeping the stored %s; --reset drops a setting\n", strings.Join(k.kept, ", "))
	}
}

// Stored turns the result of reading an item into the item to keep values from, or nil if there is none.
// Any other failure is an error, since going on would drop the item's settings.
func Stored[T any](item T, err error) (*T, error) {
	switch {
	case err == nil:
		return &item, nil
	case wire.Code(err) == wire.CodeNotFound:
		return nil, nil
	}
	return nil, err
}

// resetList is the value of --reset.
type resetList struct{ valid, names []string }

func (r *resetList) String() string { return strings.Join(r.names, ",") }
func (r *resetList) Type() string   { return "strings" }

func (r *resetList) Set(text string) error {
	for name := range strings.SplitSeq(text, ",") {
		name = strings.TrimPrefix(name, "--")
		if !slices.Contains(r.valid, name) {
			return fmt.Errorf("must be one of %s", strings.Join(r.valid, ", "))
		}
		r.names = append(r.names, name)
	}
	return nil
}
