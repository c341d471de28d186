package cli

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/starling-im/starling/internal/feature/rooms/spelling"
)

// maxSuggestions limits the alternatives in one message.
const maxSuggestions = 3

// maxQuotedValue is the length in bytes above which an error does not repeat a flag's value.
const maxQuotedValue = 200

// UnknownCommand returns the usage error for a word that is not a subcommand of cmd.
func UnknownCommand(cmd *cobra.Command, word string) error {
	similar := similarCommands(cmd, word)
	for i, name := range similar {
		similar[i] = strconv.Quote(name)
	}
	return Usagef("unknown command %q for %q%s", word, cmd.CommandPath(), didYouMean(similar))
}

// similarCommands returns the subcommands of cmd that the user may have meant by word. If
// word is the exact name of a command one level lower, it returns paths such as "messages send".
func similarCommands(cmd *cobra.Command, word string) []string {
	var names, nested []string
	canonical := map[string]string{}
	for _, sub := range cmd.Commands() {
		if sub.Hidden {
			continue
		}
		for _, name := range append([]string{sub.Name()}, sub.Aliases...) {
			names, canonical[name] = append(names, name), sub.Name()
		}
		for _, leaf := range sub.Commands() {
			if leaf.Name() == word && !leaf.Hidden {
				nested = append(nested, sub.Name()+" "+word)
			}
		}
	}
	if len(nested) > 0 {
		return nested
	}
	similar := closest(word, names)
	for i, name := range similar {
		similar[i] = canonical[name]
	}
	return slices.Compact(similar)
}

// FlagError adds a suggestion to the error for an unknown flag. It is a cobra flag error function.
func FlagError(cmd *cobra.Command, err error) error {
	if invalid, ok := errors.AsType[*pflag.InvalidValueError](err); ok && len(invalid.GetValue()) > maxQuotedValue {
		return Usagef("invalid argument for --%s: %v", invalid.GetFlag().Name, invalid.Unwrap())
	}
	var unknown *pflag.NotExistError
	if !errors.As(err, &unknown) {
		return err
	}
	if before := cmd.Flags().Args(); cmd.HasSubCommands() && len(before) > 0 {
		return UnknownCommand(cmd, before[0]) // the flag may belong to the intended subcommand
	}
	word := unknown.GetSpecifiedName()
	if short := unknown.GetSpecifiedShortnames(); short != "" {
		word, _, _ = strings.Cut(short, "=") // such as -json
	}
	var names []string
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			names = append(names, f.Name)
		}
	})
	similar := closest(word, names)
	for i, name := range similar {
		similar[i] = "--" + name
	}
	return Usagef("%v%s", err, didYouMean(similar))
}

// MisspelledVariables returns a warning for each variable in environ whose name is almost
// one of the known names. Other unknown variables may belong to other programs.
func MisspelledVariables(environ, known []string) (warnings []string) {
	for _, entry := range environ {
		name, value, _ := strings.Cut(entry, "=")
		if slices.Contains(known, name) {
			continue
		}
		if _, err := strconv.ParseUint(value, 10, 64); err == nil && name == "STARLING_SEED" {
			continue // the random seed of the tests; STARLING_SEEDS takes addresses
		}
		_, suffix, _ := strings.Cut(name, "_") // all known names have the same prefix
		if similar := nearest(name, known, maxTypos(suffix)); len(similar) > 0 {
			warnings = append(warnings, fmt.Sprintf("unknown environment variable %s is ignored%s", name, didYouMean(similar)))
		}
	}
	return warnings
}

func didYouMean(names []string) string {
	if len(names) == 0 {
		return ""
	}
	return "; did you mean " + strings.Join(names[:min(len(names), maxSuggestions)], " or ") + "?"
}

// closest returns the names that differ from word by a typo, or else those that begin with word.
func closest(word string, names []string) []string {
	if similar := nearest(word, names, maxTypos(word)); len(similar) > 0 || word == "" {
		return similar
	}
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !strings.HasPrefix(name, word) })
}

// maxTypos is the edit distance up to which a word counts as misspelled.
func maxTypos(word string) int {
	if len(word) <= 5 {
		return 1
	}
	return 2
}

// nearest returns the names with the smallest edit distance to word, if that is at most limit.
func nearest(word string, names []string, limit int) (best []string) {
	for _, name := range names {
		if max(len(word)-len(name), len(name)-len(word)) > limit {
			continue
		}
		switch d := spelling.Distance(strings.ToLower(word), strings.ToLower(name)); {
		case d < limit:
			best, limit = []string{name}, d
		case d == limit:
			best = append(best, name)
		}
	}
	return best
}
