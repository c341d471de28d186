//go:build compat

package compat

import (
	"go/types"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/go/packages"
)

// TestGoAPI compares the public API of the main module. The other modules of the
// repository contain only commands and tests.
func TestGoAPI(t *testing.T) {
	t.Parallel()
	oldTree, newTree := released(t).source, current(t).source
	old, now := loadPackages(t, oldTree), loadPackages(t, newTree)
	public := findPublic(old, documentedAPI)

	verified, private, checked := map[string]bool{}, map[string]bool{}, 0
	for path, pkg := range old {
		if !inModule(pkg) || !isImportable(pkg) {
			continue
		}
		var objects []types.Object
		for _, obj := range exported(pkg) {
			if public.has(obj) {
				objects = append(objects, obj)
			} else {
				private[apidiffName(path, obj.Name())] = true
			}
		}
		if len(objects) == 0 {
			continue
		}
		if now[path] == nil {
			t.Errorf("package %s: removed", path)
			continue
		}
		u := generateUses(objects)
		for _, problem := range slices.Concat(u.compile(now), compareShapes(objects, now[path])) {
			if name, _, _ := strings.Cut(problem, ": "); !isIntended(apidiffName(path, name) + ": removed") {
				t.Errorf("%s: %s", path, problem)
			}
		}
		for name := range u.exact {
			verified[apidiffName(path, name)] = true
		}
		checked += len(u.lines)
		t.Logf("%s: %d public declarations", path, len(objects))
	}
	if checked < 1000 {
		t.Errorf("generated %d uses of the released API, want at least 1000", checked)
	}
	t.Logf("compiled %d uses of the released API", checked)

	export, err := baseline.artifact("go-api")
	must(t, err)
	report := run(t, newTree, "apidiff", "-m", "-incompatible", export, module)
	for _, change := range unexplained(report, verified, private) {
		t.Errorf("apidiff: %s", change)
	}
}

// loadPackages returns the types of a module's packages and their dependencies, by import path.
func loadPackages(t *testing.T, dir string) map[string]*types.Package {
	cfg := &packages.Config{Dir: dir, Mode: packages.NeedName | packages.NeedTypes} // from export data
	roots, err := packages.Load(cfg, "./...")
	must(t, err)
	all := map[string]*types.Package{}
	var add func(*types.Package)
	add = func(pkg *types.Package) {
		if all[pkg.Path()] == nil {
			pkg.MarkComplete() // export data has only the used part of a dependency, which suffices
			all[pkg.Path()] = pkg
			for _, dep := range pkg.Imports() {
				add(dep)
			}
		}
	}
	for _, p := range roots {
		if len(p.Errors) > 0 {
			t.Fatalf("loading %s in %s: %v", p.PkgPath, dir, p.Errors)
		}
		add(p.Types)
	}
	return all
}

func isImportable(pkg *types.Package) bool {
	return pkg.Name() != "main" && !slices.Contains(strings.Split(pkg.Path(), "/"), "internal")
}

// apidiffName spells a name such as "T.Field" of a package as apidiff does, without the
// parentheses and star of a pointer receiver.
func apidiffName(path, name string) string {
	if path == module {
		return name
	}
	return "." + strings.TrimPrefix(path, module) + "." + name
}

// unexplained returns the changes in an apidiff report that break the public API. apidiff reports a type
// that moved behind an alias as changed, and likewise every declaration that mentions it.
// Such a report is dropped if a generated use verifies that declaration exactly.
func unexplained(report string, verified, private map[string]bool) (changes []string) {
	receiver := strings.NewReplacer("(*", "", ")", "")
	for _, line := range strings.Split(report, "\n") {
		change := strings.TrimPrefix(line, "- ")
		name, what, _ := strings.Cut(receiver.Replace(change), ": ")
		switch {
		case change == "", isIntended(change), private[topLevelName.FindString(name)]:
		case strings.HasPrefix(name, "package "): // TestGoAPI reports the removal of one with public declarations
		case strings.HasPrefix(what, "changed from ") && verified[name]:
		default:
			changes = append(changes, change)
		}
	}
	return changes
}

// topLevelName matches "./room.State" in "./room.State.Apply".
var topLevelName = regexp.MustCompile(`^(\./[\w/]+\.)?\w+`)

func TestUnexplained(t *testing.T) {
	verified := map[string]bool{"Web": true, "Node.Groups": true, apidiffName(module+"/room", "Event.Seq"): true}
	const report = `- Web: changed from Web to example.com/pki.Web
- (*Node).Groups: changed from func() []GroupInfo to func() []example.com/admin.GroupInfo
- ./room.Event.Seq: changed from Seq to example.com/x.Seq
- Web: old is comparable, new is not
- Map: changed from func[T any](T) to func[T comparable](T)
- ./room.(*State).Apply: removed
- ./room.Event.Kind: removed
- package example.com/geo: removed
`
	want := []string{
		"Web: old is comparable, new is not", "Map: changed from func[T any](T) to func[T comparable](T)",
		"./room.Event.Kind: removed",
	}
	if got := unexplained(report, verified, map[string]bool{"./room.State": true}); !slices.Equal(got, want) {
		t.Errorf("unexplained = %q, want %q", got, want)
	}
}
