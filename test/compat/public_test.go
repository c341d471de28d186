//go:build compat

package compat

import (
	"go/types"
	"maps"
	"slices"
	"strings"
	"testing"
)

// documentedAPI has the names that the user docs offer, by package. "*" stands for all exported ones.
var documentedAPI = map[string]string{
	module:               "*",
	module + "/api/v1":   "*",
	module + "/chatai":   "*",
	module + "/client":   "*",
	module + "/edge":     "Mint",
	module + "/function": "*",
}

// A publicAPI holds package-level declarations, such as "example.com/m/edge.Key".
type publicAPI map[string]bool

func (p publicAPI) has(obj types.Object) bool { return p[obj.Pkg().Path()+"."+obj.Name()] }

// findPublic returns the documented declarations, the module's types that they expose, and those types' constants.
func findPublic(pkgs map[string]*types.Package, documented map[string]string) publicAPI {
	p := publicAPI{}
	for path, wanted := range documented {
		for _, obj := range exported(pkgs[path]) {
			if wanted == "*" || wanted == obj.Name() {
				p.expose(obj.Type())
				p[path+"."+obj.Name()] = true
			}
		}
	}
	for path, pkg := range pkgs {
		for _, obj := range exported(pkg) {
			_, isConst := obj.(*types.Const)
			if t, ok := obj.Type().(*types.Named); isConst && ok && p.has(t.Obj()) {
				p[path+"."+obj.Name()] = true
			}
		}
	}
	return p
}

func exported(pkg *types.Package) (objects []types.Object) {
	for _, name := range pkg.Scope().Names() {
		if obj := pkg.Scope().Lookup(name); obj.Exported() {
			objects = append(objects, obj)
		}
	}
	return objects
}

// expose adds the module's types that a program reaches through a value of typ.
func (p publicAPI) expose(typ types.Type) {
	switch t := typ.(type) {
	case *types.Alias:
		p.add(t.Obj())
		p.expose(t.Rhs())
	case *types.Named:
		for argument := range t.TypeArgs().Types() {
			p.expose(argument)
		}
		if p.add(t.Obj()) {
			p.expose(t.Underlying())
			p.exposeMethods(slices.Collect(t.Methods()))
		}
	case *types.Map:
		p.expose(t.Key())
		p.expose(t.Elem())
	case interface{ Elem() types.Type }:
		p.expose(t.Elem())
	case *types.Signature:
		for _, v := range slices.AppendSeq(slices.Collect(t.Params().Variables()), t.Results().Variables()) {
			p.expose(v.Type())
		}
	case *types.Struct:
		for f := range t.Fields() {
			if f.Exported() || f.Embedded() {
				p.expose(f.Type())
			}
		}
	case *types.Interface:
		p.exposeMethods(slices.Collect(t.Methods()))
	}
}

func (p publicAPI) exposeMethods(methods []*types.Func) {
	for _, m := range methods {
		if m.Exported() {
			p.expose(m.Type())
		}
	}
}

// add reports whether it has added a type. It leaves out those of other modules, and the hooks for tests in Env.
func (p publicAPI) add(obj *types.TypeName) bool {
	if obj.Pkg() == nil || p.has(obj) || !inModule(obj.Pkg()) || strings.Contains(obj.Pkg().Path(), "/testkit/") {
		return false
	}
	p[obj.Pkg().Path()+"."+obj.Name()] = true
	return true
}

func inModule(pkg *types.Package) bool { return strings.HasPrefix(pkg.Path()+"/", module+"/") }

func TestFindPublic(t *testing.T) {
	pkgs := importer{}
	typeCheck(t, pkgs, module+"/room", `
type Kind int
const Message Kind = 1
const MaxSize = 10
type Event struct { Kinds map[string][]Kind; state *State }
func (Event) Author() User { return "" }
type User string
type State struct{}`)
	typeCheck(t, pkgs, module+"/edge", `import "`+module+`/room"
func Mint(func() *room.Event) {}
func Serve(room.State) {}`)
	var got []string
	for _, name := range slices.Sorted(maps.Keys(findPublic(pkgs, map[string]string{module + "/edge": "Mint"}))) {
		got = append(got, strings.TrimPrefix(name, module+"/"))
	}
	want := []string{"edge.Mint", "room.Event", "room.Kind", "room.Message", "room.User"}
	if !slices.Equal(got, want) {
		t.Errorf("public = %q, want %q", got, want)
	}
}
