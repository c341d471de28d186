package cli

import (
	"regexp"
	"strings"

	"github.com/spf13/cobra"
)

var plainWord = regexp.MustCompile(`^[A-Za-z0-9_.:/@-]+$`)

// ConnectionFlags returns the flags that selected the cluster, each followed by a space.
func ConnectionFlags(cmd *cobra.Command) (flags string) {
	for _, name := range []string{"home", "context", "data", "transport"} {
		if f := cmd.Flag(name); f != nil && f.Changed {
			value := f.Value.String()
			if !plainWord.MatchString(value) {
				value = "'" + strings.ReplaceAll(value, "'", `'\''`) + "'"
			}
			flags += "--" + name + " " + value + " "
		}
	}
	return flags
}
