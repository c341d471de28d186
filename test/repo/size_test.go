package repo_test

import (
	"bytes"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// The root package only assembles a node, and each component has one job.
const (
	maxRootSources  = 10
	maxRootTests    = 3
	maxNodeMethods  = 20
	maxPackageLines = 2500 // without tests, for each package in componentFolders
)

var componentFolders = []string{"internal/core", "internal/feature", "internal/ops", "internal/gateway"}

func TestRootIsSmall(t *testing.T) { report(t, checkRoot(os.DirFS("."))) }

func TestComponentsAreSmall(t *testing.T) { report(t, checkComponents(os.DirFS("."))) }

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
		add("internal/ops/a/a.go", strings.Repeat("\n", maxPackageLines-2+extra))
		add("internal/ops/a/b.go", "")
		add("internal/ops/a/a_test.go", "")
		return files
	}
	report(t, slices.Concat(checkRoot(tree(0)), checkComponents(tree(0))))
	found := slices.Concat(checkRoot(tree(1)), checkComponents(tree(1)))
	for _, want := range []string{"the root has 11 source files", "the root has 4 test files", "Node has 21 methods", "internal/ops/a has 2501 lines"} {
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

// checkComponents checks the size of each package in componentFolders.
func checkComponents(tree fs.FS) (found []string) {
	sizes := map[string]int{}
	err := fs.WalkDir(tree, "internal", func(name string, _ fs.DirEntry, err error) error {
		inside := slices.ContainsFunc(componentFolders, func(dir string) bool { return strings.HasPrefix(name, dir+"/") })
		if err != nil || !inside || path.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go") {
			return err
		}
		src, err := fs.ReadFile(tree, name)
		sizes[path.Dir(name)] += bytes.Count(src, []byte("\n"))
		return err
	})
	if err != nil {
		return []string{err.Error()}
	}
	for dir, n := range sizes {
		if n > maxPackageLines {
			found = append(found, fmt.Sprintf("%s has %d lines; at most %d are allowed", dir, n, maxPackageLines))
		}
	}
	slices.Sort(found)
	return found
}
