package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"
	"github.com/spf13/pflag"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/nodecmd"
)

//go:generate go run . docs ../../docs/reference

func (a *app) docsCommand() *cobra.Command {
	var man bool
	cmd := &cobra.Command{
		Use: "docs DIR", Hidden: true,
		Short: "Generate the reference pages",
		Args:  cli.RequireArgs("DIR"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if man {
				return manPages(cmd.Root(), args[0])
			}
			for name, text := range referencePages(cmd.Root()) {
				if err := os.WriteFile(filepath.Join(args[0], name), []byte(text), 0o644); err != nil {
					return err
				}
			}
			return nil
		},
	}
	cmd.Flags().BoolVar(&man, "man", false, "generate one man page per command instead")
	return cmd
}

// manPages writes the manual pages, dated $SOURCE_DATE_EPOCH if that is set.
func manPages(root *cobra.Command, dir string) error {
	indentExamples(root)
	root.DisableAutoGenTag = true
	return doc.GenManTree(root, &doc.GenManHeader{Source: "Starling", Manual: "Starling"}, dir)
}

// indentExamples indents the example lines in help texts, so that Markdown keeps their line breaks.
func indentExamples(c *cobra.Command) {
	c.Long = strings.ReplaceAll(c.Long, "\n  ", "\n      ")
	for _, sub := range c.Commands() {
		indentExamples(sub)
	}
}

// referencePages returns the reference pages by file name.
func referencePages(root *cobra.Command) map[string]string {
	return map[string]string{"config.md": nodecmd.ConfigPage(), "cli.md": cliPage(root)}
}

func cliPage(root *cobra.Command) string {
	var b strings.Builder
	b.WriteString(cli.GeneratedHeader + "# Command reference\n\n")
	section(&b, root)
	return b.String()
}

// section describes a command, then its subcommands.
func section(b *strings.Builder, c *cobra.Command) {
	if c.Hidden || c.Name() == "help" {
		return
	}
	text := c.Long
	if text == "" {
		text = c.Short
	}
	fmt.Fprintf(b, "## %s\n\n```\n%s\n```\n\n", c.CommandPath(), strings.TrimSpace(text))
	if c.Runnable() {
		fmt.Fprintf(b, "Usage: `%s`\n\n", c.UseLine())
	}
	if len(c.Aliases) > 0 {
		fmt.Fprintf(b, "Aliases: `%s`\n\n", strings.Join(c.Aliases, "`, `"))
	}
	if c.Example != "" {
		fmt.Fprintf(b, "```sh\n%s\n```\n\n", strings.ReplaceAll(strings.TrimPrefix(c.Example, "  "), "\n  ", "\n"))
	}
	flags := c.LocalFlags()
	if !c.HasParent() {
		flags = c.PersistentFlags()
	}
	flagTable(b, flags)
	for _, sub := range c.Commands() {
		section(b, sub)
	}
}

func flagTable(b *strings.Builder, flags *pflag.FlagSet) {
	var rows strings.Builder
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Hidden || f.Name == "help" || f.Name == "version" {
			return
		}
		value := ""
		if f.DefValue != "" && f.DefValue != "[]" && f.DefValue != "false" {
			value = "`" + f.DefValue + "`"
		}
		fmt.Fprintf(&rows, "| `--%s` | %s | %s |\n", f.Name, value, f.Usage)
	})
	if rows.Len() > 0 {
		b.WriteString("| flag | default | description |\n|---|---|---|\n" + rows.String() + "\n")
	}
}
