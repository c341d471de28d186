package jsbundle

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/evanw/esbuild/pkg/api"

	"github.com/starling-im/starling/internal/textfile"
)

// Result is a bundled function.
type Result struct {
	Code []byte
	// Inputs lists the absolute paths of the files that were read, sorted. It is set also if
	// bundling failed.
	Inputs []string
	// Warnings describes code that is valid, but probably wrong.
	Warnings []string
}

// nodeModules are the built-in modules of Node.js that can be imported without "node:".
var nodeModules = strings.Fields(`assert async_hooks buffer child_process cluster console constants crypto dgram
	diagnostics_channel dns domain events fs http http2 https inspector module net os path perf_hooks process punycode
	querystring readline repl stream string_decoder timers tls tty url util v8 vm wasi worker_threads zlib`)

// Bundle reads a source file and all that it imports, including packages in node_modules.
// Packages are resolved as for a browser.
func Bundle(file string) (Result, error) {
	entry, err := filepath.Abs(file)
	if err != nil {
		return Result{}, err
	}
	if !IsSource(entry) {
		return Result{}, fmt.Errorf("%s is not a JavaScript or TypeScript file: its name must end in .js, .mjs, .cjs, .ts, .mts or .cts", file)
	}
	f, err := textfile.Open(file)
	if err != nil {
		return Result{Inputs: []string{entry}}, err
	}
	_ = f.Close()
	files := &reader{read: map[string]bool{entry: true}}
	// esbuild resolves links, and names each file relative to the working folder.
	if entry, err = filepath.EvalSymlinks(entry); err != nil {
		return Result{}, err
	}
	files.dir = filepath.Dir(entry)
	built := api.Build(api.BuildOptions{
		EntryPoints: []string{entry}, AbsWorkingDir: files.dir, Outfile: filepath.Join(files.dir, "function.bundle.js"),
		AllowOverwrite: true, // nothing is written
		Bundle:         true, Format: api.FormatESModule, Target: target, Platform: api.PlatformBrowser, Conditions: []string{"worker", "module"},
		Define:    map[string]string{"process.env.NODE_ENV": `"production"`},
		Sourcemap: api.SourceMapInline, LegalComments: api.LegalCommentsEndOfFile,
		Plugins: []api.Plugin{{Name: "textfile", Setup: files.setup}},
	})
	result := Result{Inputs: slices.Sorted(maps.Keys(files.read))}
	for _, m := range built.Warnings[:min(len(built.Warnings), maxErrors)] {
		result.Warnings = append(result.Warnings, failure([]api.Message{m}).Error())
	}
	if len(built.Errors) > 0 {
		for i := range built.Errors {
			explainImport(&built.Errors[i])
		}
		return result, failure(built.Errors)
	}
	if len(built.OutputFiles) != 1 {
		return result, fmt.Errorf("%s imports a file that is not code, JSON or text, such as a style sheet", filepath.Base(file))
	}
	result.Code = built.OutputFiles[0].Contents
	return result, nil
}

// reader loads files for esbuild, which by itself reads only UTF-8, and records them.
type reader struct {
	dir  string
	mu   sync.Mutex
	read map[string]bool
}

func (r *reader) setup(build api.PluginBuild) {
	build.OnLoad(api.OnLoadOptions{Filter: `(?i)\.([cm]?[jt]s|json|txt)$`, Namespace: "file"}, r.load)
	// esbuild would leave the import of a URL in the bundle.
	build.OnResolve(api.OnResolveOptions{Filter: `^(https?:)?//`}, func(args api.OnResolveArgs) (api.OnResolveResult, error) {
		text := fmt.Sprintf("cannot import the URL %q: install the package with npm", args.Path)
		return api.OnResolveResult{Errors: []api.Message{{Text: text}}}, nil
	})
}

func (r *reader) load(args api.OnLoadArgs) (api.OnLoadResult, error) {
	r.mu.Lock()
	r.read[args.Path] = true
	r.mu.Unlock()
	text, err := textfile.Read(args.Path)
	switch {
	case err != nil && strings.Contains(filepath.ToSlash(args.Path), "/node_modules/"):
		return api.OnLoadResult{}, nil // the user cannot fix a package's encoding, and esbuild tolerates it
	case err != nil:
		return api.OnLoadResult{Errors: []api.Message{{Text: strings.TrimPrefix(err.Error(), r.dir+string(filepath.Separator))}}}, nil
	}
	loader, ok := loaders[strings.ToLower(filepath.Ext(args.Path))]
	if !ok {
		loader = api.LoaderDefault
	}
	return api.OnLoadResult{Contents: new(string(text)), Loader: loader}, nil
}

// explainImport says what to do about an import that was not found.
func explainImport(m *api.Message) {
	quoted, ok := strings.CutPrefix(m.Text, "Could not resolve ")
	name, err := strconv.Unquote(quoted)
	if !ok || err != nil {
		return
	}
	first, _, _ := strings.Cut(name, "/")
	switch {
	case strings.HasPrefix(name, "node:") || slices.Contains(nodeModules, first):
		m.Text = fmt.Sprintf("%q is a built-in module of Node.js, which functions do not have: use ctx.fetch, ctx.state, or a package that runs in browsers", name)
	case strings.HasPrefix(name, ".") || filepath.IsAbs(name):
		m.Text = fmt.Sprintf("cannot find the file %q", name)
	default:
		m.Text = fmt.Sprintf("cannot find the package %q: install it with npm", name)
	}
}
