package main

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/evanw/esbuild/pkg/api"
)

// chatPattern matches the chat's files other than the page and the worker. Nodes serve them by that prefix.
const chatPattern = "app*"

// staticImport matches the import of a chunk in minified code, unless it loads on demand.
var staticImport = regexp.MustCompile(`(?:from|import)"\./(app-[\w-]+\.js)"`)

// startupScripts returns app.js and the chunks in the folder out without which it cannot run.
func startupScripts(out string) ([]string, error) {
	names := []string{"app.js"}
	for i := 0; i < len(names); i++ {
		code, err := os.ReadFile(filepath.Join(out, names[i]))
		if err != nil {
			return nil, err
		}
		for _, match := range staticImport.FindAllStringSubmatch(string(code), -1) {
			if !slices.Contains(names, match[1]) {
				names = append(names, match[1])
			}
		}
	}
	return names, nil
}

// preloadChunks names the startup chunks in the page, which saves a round trip.
func preloadChunks(out string) error {
	names, err := startupScripts(out)
	if err != nil {
		return err
	}
	file := filepath.Join(out, "index.html")
	page, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	const end = "</html>"
	var links []byte
	for _, name := range names[1:] {
		links = fmt.Appendf(links, "  <link rel=\"modulepreload\" href=%q />\n", name)
	}
	return os.WriteFile(file, bytes.Replace(page, []byte(end), append(links, end...), 1), 0o644)
}

// removeChat deletes the chat's files from the folder out, because the names of chunks change with their content.
func removeChat(out string) error {
	files, _ := filepath.Glob(filepath.Join(out, chatPattern))
	for _, file := range files {
		if err := os.Remove(file); err != nil {
			return err
		}
	}
	return nil
}

// build describes the chat's files to src/chat/sw.ts.
type build struct {
	Version string            `json:"version"`
	Files   map[string]string `json:"files"`
	Core    []string          `json:"core"`
}

// describeChat lists the chat's files in the folder out. The page has the name "" and no integrity
// hash, because some proxies rewrite HTML.
func describeChat(out string) (build, error) {
	b := build{Files: map[string]string{"": ""}, Core: []string{""}}
	files, _ := filepath.Glob(filepath.Join(out, chatPattern))
	startup, err := startupScripts(out)
	if err != nil {
		return b, err
	}
	version := sha256.New()
	for _, file := range append(files, filepath.Join(out, "index.html")) {
		content, err := os.ReadFile(file)
		if err != nil {
			return b, err
		}
		name, sum := filepath.Base(file), sha256.Sum256(content)
		version.Write(sum[:])
		if name == "index.html" {
			continue
		}
		b.Files[name] = "sha256-" + base64.StdEncoding.EncodeToString(sum[:])
		if filepath.Ext(name) != ".js" || slices.Contains(startup, name) {
			b.Core = append(b.Core, name)
		}
	}
	b.Version = fmt.Sprintf("%.8x", version.Sum(nil))
	return b, nil
}

// serviceWorker writes sw.js into the folder out. It lies beside the page, because a worker's
// scope is its folder. It is a classic script, because not all browsers run modules as workers.
func serviceWorker(out string) error {
	b, err := describeChat(out)
	if err != nil {
		return err
	}
	description, _ := json.Marshal(b) // it has only strings
	file := filepath.Join(out, "sw.js")
	result := api.Build(api.BuildOptions{
		EntryPoints: []string{"src/chat/sw.ts"}, Outfile: file, Write: true, Bundle: true, Alias: aliases(), Format: api.FormatIIFE, Target: api.ES2022,
		MinifyWhitespace: true, MinifyIdentifiers: true, MinifySyntax: true, LogLevel: api.LogLevelWarning,
		Define: map[string]string{"BUILD": string(description)},
	})
	if len(result.Errors) > 0 {
		return fmt.Errorf("%s was not built", file) // esbuild has printed why
	}
	return nil
}
