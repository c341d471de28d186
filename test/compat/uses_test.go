//go:build compat

package compat

import (
	"fmt"
	"go/ast"
	"go/constant"
	"go/parser"
	"go/token"
	"go/types"
	"reflect"
	"slices"
	"strings"
)

// uses is generated Go code that depends on the public declarations of one package.
// It compiles against a later version only if each declaration still has the same type,
// wherever that type is now defined.
type uses struct {
	imports []string // import paths; the one at index i is named p<i>
	lines   []use
	exact   map[string]bool // the declarations whose whole type the code spells out
}

// A use is one line of code and the declaration it depends on, such as "Config.Web".
type use struct{ name, code string }

func generateUses(objects []types.Object) *uses {
	u := &uses{exact: map[string]bool{}}
	for _, obj := range objects {
		name := obj.Name()
		ref := u.qualifier(obj.Pkg()) + "." + name
		switch obj := obj.(type) {
		case *types.Const:
			u.useConst(obj, ref)
		case *types.Var:
			u.add(name, obj.Type(), "var _ *%s = &"+ref)
		case *types.Func:
			u.add(name, obj.Type(), "var _ %s = "+ref)
		case *types.TypeName:
			u.useType(obj, ref)
		}
	}
	return u
}

// add appends code in which %s stands for typ. If code outside the module cannot spell typ,
// it appends nothing, and apidiff's verdict on the declaration stands.
func (u *uses) add(name string, typ types.Type, code string) {
	if canSpell(typ) {
		// In export data, a function that ranges over an iterator has results named #rv1 and so on.
		spelled := strings.ReplaceAll(types.TypeString(typ, u.qualifier), "#rv", "_rv")
		u.lines = append(u.lines, use{name, strings.Replace(code, "%s", spelled, 1)})
		u.exact[name] = true
	}
}

func (u *uses) qualifier(pkg *types.Package) string {
	if !slices.Contains(u.imports, pkg.Path()) {
		u.imports = append(u.imports, pkg.Path())
	}
	return fmt.Sprint("p", slices.Index(u.imports, pkg.Path()))
}

func (u *uses) useConst(c *types.Const, ref string) {
	u.add(c.Name(), c.Type(), "func _() { c := "+ref+"; var _ *%s = &c }")
	if c.Val().Kind() != constant.Float { // a float's exact value may be no Go literal
		// If the value has changed, the key false appears twice.
		code := fmt.Sprintf("var _ = map[bool]int{false: 0, %s == %s: 1}", ref, c.Val().ExactString())
		u.lines = append(u.lines, use{c.Name() + " (value)", code})
	}
}

func (u *uses) useType(obj *types.TypeName, ref string) {
	name, typ := obj.Name(), obj.Type()
	if !canSpell(typ) {
		return
	}
	if obj.IsAlias() {
		u.add(name, types.Unalias(typ), "var _ *%s = new("+ref+")")
	}
	if types.Comparable(typ) {
		u.lines = append(u.lines, use{name + " (comparable)", "var _ map[" + ref + "]bool"})
	}
	switch under := typ.Underlying().(type) {
	case *types.Struct:
		u.add(name, typ, "var _ = %s{}")
		for f := range under.Fields() {
			if f.Exported() {
				u.add(name+"."+f.Name(), f.Type(), fmt.Sprintf("func _(v *%%s) { v = &new(%s).%s; _ = %[1]s{%[2]s: *v} }", ref, f.Name()))
			}
		}
	case *types.Interface:
		u.add(name, typ, "func _(v %s) { _ = v.(any) }")
	default:
		u.add(name, under, fmt.Sprintf("func is%s[T ~%%s]() {}; var _ = is%[1]s[%s]", name, ref))
	}
	u.useMethods(name, typ, "*new("+ref+")")
	u.useMethods(name, types.NewPointer(typ), "new("+ref+")")
}

// useMethods requires value to keep the exported methods of typ, promoted ones included.
func (u *uses) useMethods(name string, typ types.Type, value string) {
	for m := range types.NewMethodSet(typ).Methods() {
		if f := m.Obj(); f.Exported() {
			only := types.NewInterfaceType([]*types.Func{types.NewFunc(token.NoPos, nil, f.Name(), withoutReceiver(f.Type()))}, nil)
			u.add(name+"."+f.Name(), only, "var _ %s = "+value)
		}
	}
}

func withoutReceiver(method types.Type) *types.Signature {
	s := method.(*types.Signature)
	return types.NewSignatureType(nil, nil, nil, s.Params(), s.Results(), s.Variadic())
}

// canSpell reports whether code in another module can write typ down.
func canSpell(typ types.Type) bool {
	switch t := typ.(type) {
	case *types.Basic:
		return t.Info()&types.IsUntyped == 0
	case interface { // a defined type or an alias
		Obj() *types.TypeName
		TypeArgs() *types.TypeList
		TypeParams() *types.TypeParamList
	}:
		visible := t.Obj().Pkg() == nil || t.Obj().Exported() && isImportable(t.Obj().Pkg())
		return visible && t.TypeParams().Len() == t.TypeArgs().Len() && all(slices.Collect(t.TypeArgs().Types()), canSpell)
	case *types.Map:
		return canSpell(t.Key()) && canSpell(t.Elem())
	case interface{ Elem() types.Type }:
		return canSpell(t.Elem())
	case *types.Signature:
		vars := slices.AppendSeq(slices.Collect(t.Params().Variables()), t.Results().Variables())
		return t.TypeParams().Len() == 0 && all(vars, func(v *types.Var) bool { return canSpell(v.Type()) })
	case *types.Struct:
		return all(slices.Collect(t.Fields()), func(f *types.Var) bool { return f.Exported() && canSpell(f.Type()) })
	case *types.Interface:
		return t.IsMethodSet() && all(slices.Collect(t.Methods()), func(m *types.Func) bool { return m.Exported() && canSpell(m.Type()) })
	}
	return false
}

func all[T any](list []T, ok func(T) bool) bool {
	return !slices.ContainsFunc(list, func(v T) bool { return !ok(v) })
}

// importer resolves imports among packages that are already loaded.
type importer map[string]*types.Package

func (i importer) Import(path string) (*types.Package, error) {
	if i[path] == nil {
		return nil, fmt.Errorf("package %s is no longer a dependency", path)
	}
	return i[path], nil
}

// compile type-checks the uses against pkgs and returns the errors.
func (u *uses) compile(pkgs importer) (problems []string) {
	header := "package uses"
	for i, path := range u.imports {
		header += fmt.Sprintf("; import p%d %q", i, path)
	}
	lines := append([]use{{"imports", header}}, u.lines...)
	var source strings.Builder
	for _, l := range lines {
		source.WriteString(l.code + "\n")
	}
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, "uses.go", source.String(), 0)
	if err != nil {
		return []string{err.Error()}
	}
	cfg := types.Config{Importer: pkgs, Error: func(err error) {
		if e := err.(types.Error); !strings.HasSuffix(e.Msg, "and not used") {
			problems = append(problems, lines[files.Position(e.Pos).Line-1].name+": "+e.Msg)
		}
	}}
	_, _ = cfg.Check("uses", files, []*ast.File{file}, nil) // cfg.Error has received every error
	return problems
}

// compareShapes checks what no use can express while adding fields stays allowed:
// field order, struct tags and the size of interfaces.
func compareShapes(old []types.Object, now *types.Package) (problems []string) {
	for _, obj := range old {
		name := obj.Name()
		was, isType := obj.(*types.TypeName)
		is := now.Scope().Lookup(name)
		if !isType || is == nil {
			continue
		}
		switch before := was.Type().Underlying().(type) {
		case *types.Struct:
			if after, ok := is.Type().Underlying().(*types.Struct); ok {
				problems = append(problems, compareFields(name, before, after)...)
			}
		case *types.Interface:
			if after, ok := is.Type().Underlying().(*types.Interface); ok && after.NumMethods() > before.NumMethods() {
				problems = append(problems, name+": a method was added to the interface")
			}
		}
	}
	return problems
}

// encodingTags are the struct tags that decide how a field is stored or sent.
var encodingTags = []string{"json", "koanf", "yaml", "protobuf"}

func compareFields(name string, old, now *types.Struct) (problems []string) {
	fields := slices.Collect(now.Fields())
	allowsUnkeyed := all(slices.Collect(old.Fields()), (*types.Var).Exported)
	previous := -1
	for i := range old.NumFields() {
		f := old.Field(i)
		at := slices.IndexFunc(fields, func(v *types.Var) bool { return v.Name() == f.Name() })
		if at < 0 || !f.Exported() {
			continue // a use reports a missing field
		}
		if allowsUnkeyed && at < previous {
			problems = append(problems, fmt.Sprintf("%s.%s: field order changed, which breaks unkeyed literals", name, f.Name()))
		}
		previous = at
		if f.Embedded() && !fields[at].Embedded() {
			problems = append(problems, fmt.Sprintf("%s.%s: no longer embedded", name, f.Name()))
		}
		for _, key := range encodingTags {
			if was, is := reflect.StructTag(old.Tag(i)).Get(key), reflect.StructTag(now.Tag(at)).Get(key); was != is {
				problems = append(problems, fmt.Sprintf("%s.%s: %s tag changed from %q to %q", name, f.Name(), key, was, is))
			}
		}
	}
	return problems
}
