package repo_test

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// The root package only assembles a node, and a feature's helpers are in its own folder.
const (
	maxRootSources     = 10
	maxRootTests       = 3
	maxNodeMethods     = 20
	maxInternalFolders = 20 // beside layerFolders
)

var layerFolders = []string{"core", "feature", "ops", "gateway"}

func TestRootIsSmall(t *testing.T) { report(t, checkRoot(os.DirFS("."))) }

func TestInternalHasFewFolders(t *testing.T) { report(t, checkInternal(os.DirFS("."))) }

// TestSizeRulesBite checks each limit at its value and one above.
func TestSizeRulesBite(t *testing.T) {
	tree := func(extra int) fstest.MapFS {
		files := fstest.MapFS{}
		add := func(name, src string) { files[name] = &fstest.MapFile{Data: []byte("package p\n" + src)} }
		add("node.go", strings.Repeat("func (*Node) f() {}\nfunc (other) f() {}\n", maxNodeMethods+extra))
		for i := range maxRootSources - 1 + extra {
			add(fmt.Sprintf("f%d.go", i), "")
		}
		for i := range maxRootTests + extra {
			add(fmt.Sprintf("f%d_test.go", i), "")
		}
		for i := range maxInternalFolders + extra {
			add(fmt.Sprintf("internal/p%d/p.go", i), "")
		}
		for _, folder := range layerFolders {
			add("internal/"+folder+"/p/p.go", "")
		}
		return files
	}
	report(t, slices.Concat(checkRoot(tree(0)), checkInternal(tree(0))))
	found := slices.Concat(checkRoot(tree(1)), checkInternal(tree(1)))
	for _, want := range []string{"the root has 11 source files", "the root has 4 test files", "Node has 21 methods", "internal has 21 folders"} {
		expect(t, found, want)
	}
}

// checkRoot checks the number of files in the root package and of methods of Node.
func checkRoot(tree fs.FS) (found []string) {
	names, err := fs.Glob(tree, "*.go")
	if err != nil {
		return []string{err.Error()}
	}
	var sources, tests, methods int
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") {
			tests++
		} else {
			sources++
		}
		src, err := fs.ReadFile(tree, name)
		if err != nil {
			return []string{err.Error()}
		}
		f, err := parser.ParseFile(token.NewFileSet(), name, src, parser.SkipObjectResolution)
		if err != nil {
			return []string{err.Error()}
		}
		for _, d := range f.Decls {
			if fn, ok := d.(*ast.FuncDecl); ok && strings.HasPrefix(funcName(fn), "Node.") {
				methods++
			}
		}
	}
	limit := func(format string, n, most int) {
		if n > most {
			found = append(found, fmt.Sprintf(format+"; at most %d are allowed", n, most))
		}
	}
	limit("the root has %d source files", sources, maxRootSources)
	limit("the root has %d test files", tests, maxRootTests)
	limit("Node has %d methods", methods, maxNodeMethods)
	return found
}

// checkInternal checks the number of folders in internal.
func checkInternal(tree fs.FS) []string {
	entries, err := fs.ReadDir(tree, "internal")
	if err != nil {
		return []string{err.Error()}
	}
	entries = slices.DeleteFunc(entries, func(e fs.DirEntry) bool { return !e.IsDir() || slices.Contains(layerFolders, e.Name()) })
	if len(entries) > maxInternalFolders {
		return []string{fmt.Sprintf("internal has %d folders beside %v; at most %d are allowed: move a helper into the feature that uses it", len(entries), layerFolders, maxInternalFolders)}
	}
	return nil
}
