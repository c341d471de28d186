package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

// synonyms are commands that do the same as another one. Help lists both.
var synonyms = []struct{ path, sameAs string }{
	{"node list", "members"},
	{"members list", "members"},
	{"rooms list", "rooms"},
	{"groups list", "groups"},
	{"links list", "links"},
	{"pending list", "pending"},
	{"keys show", "keys"},
	{"context show", "context"},
	{"cluster show", "status"},
	{"groups show", "groups explain"},
	{"messages delete", "messages recall"},
}

// aliases are further names of a command: the usual verb, or the other number of a noun.
var aliases = map[string][]string{
	"node":             {"nodes"},
	"apps":             {"app"},
	"backup":           {"backups"},
	"bots":             {"bot"},
	"context":          {"contexts"},
	"files":            {"file"},
	"functions":        {"function"},
	"groups":           {"group"},
	"join-token":       {"join-tokens"},
	"messages":         {"message"},
	"regions":          {"region"},
	"reports":          {"report"},
	"rooms":            {"room"},
	"sites":            {"site"},
	"users":            {"user"},
	"webhooks":         {"webhook"},
	"apps filters put": {"create"},
	"apps issuers put": {"create"},
	"apps rules put":   {"create"},
	"bots put":         {"create"},
	"cluster show":     {"status"},
	"files put":        {"create"},
	"groups add":       {"create"},
	"keys show":        {"list"},
	"messages send":    {"create"},
	"reports add":      {"create"},
	"sites add":        {"create"},
	"sites remove":     {"delete"},
	"sso put":          {"create"},
	"sso show":         {"list"},
	"users erase":      {"delete"},
	"webhooks put":     {"create"},
}

// addSynonyms adds the synonyms and the aliases to the command tree.
func addSynonyms(root *cobra.Command) {
	for _, s := range synonyms {
		parent, name, _ := strings.Cut(s.path, " ")
		addSynonym(commandAt(root, parent), name, commandAt(root, s.sameAs))
	}
	for path, names := range aliases {
		cmd := commandAt(root, path)
		cmd.Aliases = append(cmd.Aliases, names...)
	}
}

// addSynonym adds a subcommand that shares the flags and the action of original.
func addSynonym(parent *cobra.Command, name string, original *cobra.Command) {
	path := parent.CommandPath() + " " + name
	cmd := &cobra.Command{
		Use: name + strings.TrimPrefix(original.Use, original.Name()), Short: original.Short,
		Long:    fmt.Sprintf("%s\n\nThis command is the same as %s.", original.Long, original.CommandPath()),
		Example: renameExamples(original, path),
		Args:    original.Args, ValidArgsFunction: original.ValidArgsFunction, RunE: original.RunE,
	}
	if original.HasSubCommands() {
		cmd.Args = cli.NoArgs
	}
	cmd.Flags().AddFlagSet(original.Flags())
	parent.AddCommand(cmd)
}

// renameExamples returns the examples of a command under another path, without those of
// its subcommands and of other commands.
func renameExamples(cmd *cobra.Command, path string) string {
	var examples []string
	for line := range strings.SplitSeq(cmd.Example, "\n") {
		before, after, found := strings.Cut(line, cmd.CommandPath())
		ofSubcommand := slices.ContainsFunc(cmd.Commands(), func(sub *cobra.Command) bool { return strings.HasPrefix(after, " "+sub.Name()) })
		if found && !ofSubcommand {
			examples = append(examples, before+path+after)
		}
	}
	return strings.Join(examples, "\n")
}

// commandAt returns the command at a path such as "groups add". It panics if there is none.
func commandAt(root *cobra.Command, path string) *cobra.Command {
	cmd := root
	for name := range strings.FieldsSeq(path) {
		i := slices.IndexFunc(cmd.Commands(), func(sub *cobra.Command) bool { return sub.Name() == name })
		if i < 0 {
			panic("edge-node: no command " + path)
		}
		cmd = cmd.Commands()[i]
	}
	return cmd
}
