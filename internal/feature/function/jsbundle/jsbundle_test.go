package jsbundle_test

import (
	"bytes"
	"encoding/base64"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/starling-im/starling/internal/feature/function/jsbundle"
)

// project writes files into a new folder, and returns its real path.
func project(t *testing.T, files map[string]string) string {
	t.Helper()
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// split returns a module's code and its decoded source map.
func split(t *testing.T, module []byte) (code, sourceMap string) {
	t.Helper()
	code, encoded, found := strings.Cut(string(module), "//# sourceMappingURL=data:application/json;base64,")
	decoded, err := base64.StdEncoding.DecodeString(encoded)
	if !found || err != nil {
		t.Fatalf("no source map (%v) in:\n%s", err, module)
	}
	return code, string(decoded)
}

func TestBundleIncludesImportsUnderRelativeNames(t *testing.T) {
	files := map[string]string{
		"src/main.ts":                   "import pad from 'pad'\nimport { n } from '../lib/n'\nimport words from './words.json'\nexport const f = (): string => pad(words[n])",
		"src/words.json":                `["from JSON"]`,
		"lib/n.ts":                      "export const n: number = 0",
		"node_modules/pad/index.js":     "/*! MIT license */ module.exports = (s) => 'from a package \xe9' + s + process.env.NODE_ENV",
		"node_modules/unused/index.js":  "throw 1",
		"node_modules/pad/package.json": `{"main": "index.js"}`,
	}
	dir := project(t, files)
	built, err := jsbundle.Bundle(filepath.Join(dir, "src", "main.ts"))
	if err != nil {
		t.Fatal(err)
	}
	code, sourceMap := split(t, built.Code)
	for _, want := range []string{"from JSON", "from a package", "MIT license", "production"} {
		if !strings.Contains(code, want) {
			t.Errorf("%q is not in:\n%s", want, code)
		}
	}
	if all := code + sourceMap; strings.Contains(all, filepath.Base(filepath.Dir(dir))) || !strings.Contains(sourceMap, `"../lib/n.ts"`) {
		t.Errorf("the names are not relative:\n%s", all)
	}
	var want []string
	for _, name := range []string{"lib/n.ts", "node_modules/pad/index.js", "src/main.ts", "src/words.json"} {
		want = append(want, filepath.Join(dir, name))
	}
	if !slices.Equal(built.Inputs, want) {
		t.Errorf("inputs = %q, want %q", built.Inputs, want)
	}
	if again, _ := jsbundle.Bundle(filepath.Join(project(t, files), "src", "main.ts")); !bytes.Equal(again.Code, built.Code) {
		t.Error("the bundle depends on its folder")
	}
	if _, err := jsbundle.Transform("main.ts", built.Code); err != nil {
		t.Errorf("Transform refuses the bundle: %v", err)
	}
}

func TestBundleErrors(t *testing.T) {
	for source, want := range map[string]string{
		"\nconst é = (1 +;":                 "main.js:2:15: Unexpected \";\"\n  2 | const é = (1 +;",
		"import './bad'":                    "bad.ts:2:5: ",
		"import 'node:fs'":                  `main.js:1:8: "node:fs" is a built-in module of Node.js`,
		"require('fs/promises')":            `"fs/promises" is a built-in module of Node.js`,
		"import 'left-pad'":                 `cannot find the package "left-pad"`,
		"import './gone'":                   `cannot find the file "./gone"`,
		"import 'https://a.example/x.js'":   "main.js:1:8: cannot import the URL",
		"import './latin'":                  "main.js:1:8: latin.js",
		"import './style.css'":              "not code, JSON or text",
		strings.Repeat("let a;\n", 9):       "and 3 more errors",
		strings.Repeat("a, ", 999) + "@ b;": "a, a, @ b;",
	} {
		dir := project(t, map[string]string{"main.js": source, "bad.ts": "\nlet let let", "latin.js": "'\xe9'", "style.css": "a{color:red}"})
		built, err := jsbundle.Bundle(filepath.Join(dir, "main.js"))
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), dir) || len(err.Error()) > 600 {
			t.Errorf("%.40s: got %v; want %q", source, err, want)
		}
		if !slices.Contains(built.Inputs, filepath.Join(dir, "main.js")) {
			t.Errorf("%.40s: inputs = %q", source, built.Inputs)
		}
	}
}

func TestEncodingsGiveTheSameModule(t *testing.T) {
	const source = "// é\nexport const text: string = `a\n👋`\n"
	windows := "\ufeff" + strings.ReplaceAll(source, "\n", "\r\n")
	var wide []byte
	for _, unit := range utf16.Encode([]rune(windows)) {
		wide = append(wide, byte(unit), byte(unit>>8))
	}
	var first [2][]byte
	for i, text := range []string{source, windows, string(wide)} {
		built, bundleErr := jsbundle.Bundle(filepath.Join(project(t, map[string]string{"f.ts": "export * from './g'", "g.ts": text}), "f.ts"))
		code, err := jsbundle.Transform("f.ts", []byte(text))
		if i == 0 {
			first = [2][]byte{built.Code, code}
		}
		if bundleErr != nil || err != nil || !bytes.Equal(built.Code, first[0]) || !bytes.Equal(code, first[1]) {
			t.Errorf("encoding %d differs: %v, %v", i, bundleErr, err)
		}
	}
}

func TestTransformRefusesImports(t *testing.T) {
	for source, position := range map[string]string{
		"import a from 'a'\na()":                        "f.ts:1:15",
		"\nimport {\n a,\n b,\n} from \"a\"\na(b)":      "f.ts:5:8",
		"import './a'":                                  "f.ts:1:8",
		"export * from 'a'":                             "f.ts:1:15",
		"export { a } from 'a'":                         "f.ts:1:19",
		"import a from 'a' with { type: 'json' }\na()":  "f.ts:1:15",
		"export const f = () => require('a')":           "f.ts:1:24",
		"import * as a from 'a'\nexport const b = a.b;": "f.ts:1:20",
	} {
		_, err := jsbundle.Transform(`C:\Users\me\f.ts`, []byte(source))
		if err == nil || !strings.HasPrefix(err.Error(), position+": ") || !strings.Contains(err.Error(), "functions build") {
			t.Errorf("%q: got %v; want an error at %s", source, err, position)
		}
	}
	for _, source := range []string{"import type { A } from './types'\nexport let a: A", "export const help = `\nimport a from \"a\";\n`"} {
		if _, err := jsbundle.Transform("f.ts", []byte(source)); err != nil {
			t.Errorf("%q: %v", source, err)
		}
	}
}

func TestTransformReadsNoFile(t *testing.T) {
	dir := project(t, map[string]string{"f.map": `{"version":3,"sources":["private.js"],"sourcesContent":["private"],"mappings":"AAAA"}`})
	t.Chdir(dir)
	for _, url := range []string{"f.map", filepath.Join(dir, "f.map"), "file://" + filepath.ToSlash(filepath.Join(dir, "f.map"))} {
		code, err := jsbundle.Transform("f.js", []byte("export let a\n//# sourceMappingURL="+url))
		if _, sourceMap := split(t, code); err != nil || strings.Contains(sourceMap, "private") {
			t.Errorf("%s: %v, %s", url, err, sourceMap)
		}
	}
	// An inline map without contents makes a bundler look for the sources.
	inline := base64.StdEncoding.EncodeToString([]byte(`{"version":3,"sources":["file://` + filepath.ToSlash(dir) + `/f.map"],"mappings":"AAAA"}`))
	code, err := jsbundle.Transform("f.js", []byte("export let a\n//# sourceMappingURL=data:application/json;base64,"+inline))
	if _, sourceMap := split(t, code); err != nil || strings.Contains(sourceMap, "private") {
		t.Errorf("an inline map: %v, %s", err, sourceMap)
	}
}

func TestTransformReadsABundleAsJavaScript(t *testing.T) {
	built, _ := jsbundle.Bundle(filepath.Join(project(t, map[string]string{"f.ts": "export * from './g'", "g.js": "export const f = (a, b, c) => a < b > (c, a)"}), "f.ts"))
	if code, err := jsbundle.Transform("f.ts", built.Code); err != nil || !bytes.Contains(code, []byte("a < b >")) {
		t.Errorf("got %v:\n%s", err, code)
	}
}
