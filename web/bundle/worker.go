package main

import (
	"fmt"
	"path/filepath"

	"github.com/evanw/esbuild/pkg/api"
)

// serviceWorker writes sw.js into the folder out. It lies beside the page, because a worker's
// scope is its folder. It is a classic script, because not all browsers run modules as workers.
func serviceWorker(out string) error {
	file := filepath.Join(out, "sw.js")
	result := api.Build(api.BuildOptions{
		EntryPoints: []string{"src/sw.ts"}, Outfile: file, Write: true, Bundle: true, Alias: aliases, Format: api.FormatIIFE, Target: api.ES2022,
		MinifyWhitespace: true, MinifyIdentifiers: true, MinifySyntax: true, LogLevel: api.LogLevelWarning,
	})
	if len(result.Errors) > 0 {
		return fmt.Errorf("%s was not built", file) // esbuild has printed why
	}
	return nil
}
