//go:build compat

package compat

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"slices"
	"strings"
	"testing"
)

const exampleAPI = `
type Info struct {
	ID   int "json:\"id\""
	Name string
}
func (Info) String() string { return "" }
func (*Info) Set(...Stage) {}
type Stage string
const Serving Stage = "serving"
type Store interface{ Get() Info }
`

// TestUsesOfMovedTypes moves exampleAPI behind aliases, with one edit per case.
func TestUsesOfMovedTypes(t *testing.T) {
	const aliases = `import "m/internal/moved"
type (Info = moved.Info; Stage = moved.Stage; Store = moved.Store)
const Serving = moved.Serving
func List() []Info { return nil }`
	for _, c := range []struct{ name, from, to, want string }{
		{"unchanged", "", "", ""},
		{"field added", "Name string", "Zone string; Name string", ""},
		{"field renamed", "Name string", "Title string", "Info.Name: "},
		{"field retyped", "Name string", "Name Stage", "Info.Name: "},
		{"fields reordered", "ID   int \"json:\\\"id\\\"\"\n\tName string", "Name string; ID int `json:\"id\"`", "Info.Name: field order"},
		{"tag changed", `\"id\"`, `\"key\"`, "Info.ID: json tag"},
		{"not comparable", "Name string", "Name string; tags []string", "Info (comparable): "},
		{"method removed", "Set(", "set(", "Info.Set: "},
		{"method retyped", "...Stage", "[]Stage", "Info.Set: "},
		{"receiver became a pointer", "(Info) String", "(*Info) String", "Info.String: "},
		{"constant changed", `"serving"`, `"ready"`, "Serving (value): "},
		{"constant untyped", "Serving Stage", "Serving", "Serving: "},
		{"underlying type changed", "string\nconst Serving Stage = \"serving\"", "int\nconst Serving Stage = 1", "Stage: "},
		{"interface method added", "Get() Info", "Get() Info; Close()", "Store: a method was added"},
		{"interface method removed", "Get() Info", "", "Store.Get: "},
	} {
		t.Run(c.name, func(t *testing.T) {
			old := exported(typeCheck(t, importer{}, "m", exampleAPI+"func List() []Info { return nil }"))
			pkgs := importer{}
			typeCheck(t, pkgs, "m/internal/moved", strings.Replace(exampleAPI, c.from, c.to, 1))
			now := typeCheck(t, pkgs, "m", aliases)
			got := slices.Concat(generateUses(old).compile(pkgs), compareShapes(old, now))
			if c.want == "" && len(got) > 0 {
				t.Errorf("a compatible change was refused: %q", got)
			}
			if c.want != "" && !slices.ContainsFunc(got, func(p string) bool { return strings.HasPrefix(p, c.want) }) {
				t.Errorf("problems = %q, want one that begins with %q", got, c.want)
			}
		})
	}
}

// typeCheck adds a package with the given declarations to pkgs.
func typeCheck(t *testing.T, pkgs importer, path, declarations string) *types.Package {
	t.Helper()
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, "p.go", "package "+path[strings.LastIndex(path, "/")+1:]+"\n"+declarations, 0)
	must(t, err)
	pkgs[path], err = (&types.Config{Importer: pkgs}).Check(path, files, []*ast.File{file}, nil)
	must(t, err)
	return pkgs[path]
}
