package functioncmd

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/internal/feature/function/jsbundle"
	"github.com/starling-im/starling/internal/textfile"
)

var fileExtensions = []string{"js", "mjs", "cjs", "ts", "mts", "cts", "wasm"}

// load returns what is uploaded for a file: a bundle, or a WASI module as it is.
func load(file string) (built jsbundle.Result, err error) {
	switch {
	case jsbundle.IsSource(file):
		built, err = jsbundle.Bundle(file)
	case strings.EqualFold(filepath.Ext(file), ".wasm"):
		built.Inputs = []string{file}
		built.Code, err = readModule(file)
	default:
		return built, cli.Usagef("invalid FILE %q: its name must end in one of .%s", file, strings.Join(fileExtensions, ", ."))
	}
	if err == nil && len(built.Code) > admin.MaxFunctionBytes {
		err = fmt.Errorf("%s is too large: a function may have %d MiB, including its imports and source map", file, admin.MaxFunctionBytes>>20)
	}
	return built, err
}

// readModule reads a WebAssembly file, up to one byte beyond the limit.
func readModule(file string) ([]byte, error) {
	f, err := textfile.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	code, err := io.ReadAll(io.LimitReader(f, admin.MaxFunctionBytes+1))
	if err == nil && !bytes.HasPrefix(code, []byte("\x00asm")) {
		err = fmt.Errorf("%s is not a WebAssembly module", file)
	}
	return code, err
}

func (a *app) warnAll(warnings []string) {
	for _, warning := range warnings {
		a.Warn(indented(warning))
	}
}

func (a *app) buildCommand() *cobra.Command {
	var output string
	cmd := &cobra.Command{
		Use: "build FILE", Short: "Bundle a function into one file",
		Long: `Bundle JavaScript or TypeScript with its imports into one file, for a deployment through
the API or Terraform. "functions deploy" does this itself. No cluster is needed.

The bundle contains a source map with the sources, so errors name your files and lines.`,
		Example: "  edge-node functions build poll.ts --output poll.bundle.js",
		Args:    cli.RequireArgs("FILE"), ValidArgsFunction: cli.CompleteFile(fileExtensions[:len(fileExtensions)-1]...),
		RunE: func(_ *cobra.Command, args []string) error {
			if !jsbundle.IsSource(args[0]) {
				return cli.Usagef("invalid FILE %q: must be JavaScript or TypeScript; a WASI module is deployed as it is", args[0])
			}
			built, err := load(args[0])
			a.warnAll(built.Warnings)
			switch {
			case err != nil:
				return err
			case output != "":
				return a.writeBundle(output, built)
			case a.JSON:
				return a.PrintJSON(map[string]string{"code": string(built.Code)})
			}
			_, err = a.Stdout.Write(built.Code)
			return err
		},
	}
	cmd.Flags().StringVarP(&output, "output", "o", "", "write the bundle to this file (default: standard output)")
	return cmd
}

func (a *app) writeBundle(output string, built jsbundle.Result) error {
	if target, err := os.Stat(output); err == nil {
		for _, input := range built.Inputs {
			if source, err := os.Stat(input); err == nil && os.SameFile(source, target) {
				return cli.Usagef("invalid --output %q: it is a source of the function", output)
			}
		}
	}
	if err := os.MkdirAll(filepath.Dir(output), 0o755); err != nil {
		return err
	}
	if err := os.WriteFile(output, built.Code, 0o644); err != nil {
		return err
	}
	result := map[string]any{"file": output, "bytes": len(built.Code)}
	return a.report(result, "wrote %s (%s)", output, cli.FormatSize(len(built.Code)))
}
