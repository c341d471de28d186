// Command bundle makes the folder dist of src and the packages of npm that it needs: what a node
// serves, and what a build of the node takes as it is.
//
//	bundle [FOLDER]   the one with src (default: the present one)
package main

import (
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/evanw/esbuild/pkg/api"
)

// aliases maps imports to the SDKs of this checkout, and to replacements for large packages. A package
// that maps to itself comes from this folder's node_modules, even if the kit has its own.
func aliases() map[string]string {
	all := map[string]string{
		"@starling-im/client": "../sdk/typescript/dist/starling.js",
		"@starling-im/react":  "../sdk/react/src/index.ts",
		"entities":            "./src/chat/unused-packages.ts",
		"react":               "preact/compat",
		"preact":              "preact",
		"markdown-it":         "markdown-it",
		"linkify-it":          "linkify-it",
		"lowlight":            "lowlight",
	}
	entryPoints, _ := filepath.Glob("../sdk/typescript/dist/*.js")
	for _, file := range entryPoints {
		all["@starling-im/client/"+strings.TrimSuffix(filepath.Base(file), ".js")] = filepath.ToSlash(file)
	}
	return all
}

func main() {
	dist := "dist"
	if len(os.Args) > 2 { // another output folder
		dist = os.Args[2]
	}
	if len(os.Args) > 1 {
		if err := os.Chdir(os.Args[1]); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
	}
	err := errors.Join(
		removeChat(dist),
		bundle(dist, page{"src/chat", "app", "index.html", []api.Plugin{chatChunks}}, page{"src/map", "mesh", "mesh.html", nil}),
		bundle(dist+"/console", page{"src/console", "console", "index.html", nil}),
		copyFile("src/chat/app-icon.png", dist+"/app-icon.png"),
		copyFile("src/chat/app-manifest.json", dist+"/app-manifest.json"),
		preloadChunks(dist),
		serviceWorker(dist),
	)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// page is a folder with main.tsx and index.html, which become NAME.js, NAME.css and the file html.
type page struct {
	source, name, html string
	plugins            []api.Plugin
}

// bundle writes pages into the folder out, with the licenses of the packages that they use.
// Pages share no files. What a page imports dynamically becomes NAME-MODULE-HASH.js.
func bundle(out string, pages ...page) error {
	var inputs string
	for _, p := range pages {
		result := api.Build(api.BuildOptions{
			EntryPointsAdvanced: []api.EntryPoint{{InputPath: p.source + "/main.tsx", OutputPath: p.name}},
			Charset:             api.CharsetUTF8, Splitting: true, ChunkNames: p.name + "-[name]-[hash]", Outdir: out, Write: true, Bundle: true, Metafile: true,
			Alias: aliases(), Plugins: p.plugins, Format: api.FormatESModule, Target: api.ES2022, JSX: api.JSXAutomatic, JSXImportSource: "preact",
			MinifyWhitespace: true, MinifyIdentifiers: true, MinifySyntax: true, LegalComments: api.LegalCommentsEndOfFile, LogLevel: api.LogLevelWarning,
		})
		if len(result.Errors) > 0 {
			return fmt.Errorf("%s was not built", out) // esbuild has printed why
		}
		inputs += result.Metafile
		if err := copyFile(p.source+"/index.html", filepath.Join(out, p.html)); err != nil {
			return err
		}
	}
	return licenses(out, inputs)
}

func copyFile(from, to string) error {
	text, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	return os.WriteFile(to, text, 0o644)
}

var packages = regexp.MustCompile(`"(node_modules/(?:@[^/"]+/)?[^/"]+)/[^"]*": \{\s*"bytes"`)

// licenses writes those of the packages that the pages have parts of, as they ask for.
func licenses(out, inputs string) error {
	var folders []string
	for _, m := range packages.FindAllStringSubmatch(inputs, -1) {
		folders = append(folders, m[1])
	}
	slices.Sort(folders)
	var all []byte
	for _, folder := range slices.Compact(folders) {
		names, _ := filepath.Glob(filepath.Join(folder, "[Ll][Ii][Cc][Ee][Nn][Ss][Ee]*"))
		if len(names) == 0 {
			return fmt.Errorf("%s has no license file", folder)
		}
		text, err := os.ReadFile(names[0])
		if err != nil {
			return err
		}
		all = append(all, filepath.ToSlash(folder[len("node_modules/"):])+"\n\n"+string(text)+"\n\n"...)
	}
	for _, file := range []string{"../sdk/typescript/dist/licenses.txt", "../sdk/react/emoji/LICENSE"} { // the SDKs include packages and data
		if !strings.Contains(inputs, path.Dir(file)) {
			continue
		}
		text, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		all = append(all, text...)
	}
	return os.WriteFile(filepath.Join(out, "licenses.txt"), all, 0o644)
}
