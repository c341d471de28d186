package functioncmd

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	examples "github.com/starling-im/starling/examples/functions"
	"github.com/starling-im/starling/internal/shellcmd"
)

var templates = []string{"counter", "github", "moderation", "poll", "reminder", "tool"}

func (a *app) initCommand() *cobra.Command {
	var template string
	cmd := &cobra.Command{
		Use: "init [FILE]", Short: "Write a function from a template",
		Long: `Write a TypeScript function from a template, and beside it the types, as
` + examples.TypesFile + `. FILE defaults to the template's name. No file is overwritten.

  counter      counts a room's messages, and answers /count
  github       receives GitHub's webhook, and posts each push
  moderation   masks words and rejects links before a message is sent
  poll         answers /poll, /vote and /results
  reminder     posts a message each morning
  tool         lets a bot look up an order in your backend`,
		Example: "  edge-node functions init\n  edge-node functions init filter.ts --template moderation",
		Args:    optionalLast("FILE"),
		RunE: func(_ *cobra.Command, args []string) error {
			if !slices.Contains(templates, template) {
				return cli.Usagef("invalid --template %q: must be one of %s", template, strings.Join(templates, ", "))
			}
			file := template + ".ts"
			if len(args) > 0 {
				file = args[0]
			}
			if info, err := os.Stat(file); err == nil && info.IsDir() || os.IsPathSeparator(file[len(file)-1]) {
				file = filepath.Join(file, template+".ts")
			} else if filepath.Ext(file) == "" {
				file += ".ts"
			}
			if filepath.Ext(file) != ".ts" || strings.HasSuffix(file, ".d.ts") {
				return cli.Usagef("invalid FILE %q: the templates are TypeScript, so use a name such as %s.ts", file, template)
			}
			return a.writeTemplate(template, file)
		},
	}
	cmd.Flags().StringVar(&template, "template", templates[0], "one of "+strings.Join(templates, ", "))
	cli.Must(cmd.RegisterFlagCompletionFunc("template", cobra.FixedCompletions(templates, cobra.ShellCompDirectiveNoFileComp)))
	return cmd
}

func (a *app) writeTemplate(template, file string) error {
	source, err := examples.Files.ReadFile(template + ".ts")
	cli.Must(err)
	types, err := examples.Files.ReadFile(examples.TypesFile)
	cli.Must(err)
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	if err := writeNew(file, source); errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%s already exists: choose another FILE", file)
	} else if err != nil {
		return err
	}
	written, typesFile := []string{file}, filepath.Join(filepath.Dir(file), examples.TypesFile)
	switch err := writeNew(typesFile, types); {
	case err == nil:
		written = append(written, typesFile)
	case !errors.Is(err, fs.ErrExist):
		return err
	default:
		if old, _ := os.ReadFile(typesFile); !bytes.Equal(old, types) {
			a.Warn(cli.Printable(typesFile) + " differs from the types of this release, and was kept")
		}
	}
	deploy := shellcmd.Format("edge-node functions deploy APP %s %s", template, file)
	if template == "github" {
		deploy += " --room-prefix ROOM --secret-file WEBHOOK_SECRET=FILE"
	}
	return a.report(map[string][]string{"files": written}, "wrote %s; deploy it with: %s",
		strings.Join(written, " and "), deploy)
}

// writeNew creates a file that must not exist.
func writeNew(name string, data []byte) error {
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	return errors.Join(err, f.Close())
}
