package repo_test

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strings"
)

// sessionWrapper is the method that gets a method of a client's whole session, only to pin it.
const sessionWrapper = "LimitDevices"

// wiring is the source of the root package. It is checked without its imports, so that nothing must be
// compiled: that resolves its own variables, fields and functions, which is all that is followed.
type wiring struct {
	info types.Info
	// declared has the type of each variable that states one.
	declared map[types.Object]ast.Expr
	// values has all that is assigned or passed to a variable, and the body of a function.
	values map[types.Object][]ast.Node
	// results has the types of a function's results.
	results map[types.Object]*ast.FieldList
}

// wiredReferences returns what the files of the root package give to a feature of another: in a call
// of the feature's functions and methods, in a value of its types, or by assignment to its fields.
func wiredReferences(fset *token.FileSet, files []*ast.File) (found []featureReference) {
	w := &wiring{
		info:     types.Info{Defs: map[*ast.Ident]types.Object{}, Uses: map[*ast.Ident]types.Object{}},
		declared: map[types.Object]ast.Expr{},
		values:   map[types.Object][]ast.Node{},
		results:  map[types.Object]*ast.FieldList{},
	}
	config := types.Config{Error: func(error) {}}
	_, _ = config.Check(module, fset, files, &w.info) // every import is an error
	for _, f := range files {
		ast.Inspect(f, w.index)
	}
	give := func(to ast.Expr, values ...ast.Expr) {
		from := w.featureOf(to, map[types.Object]bool{})
		if from == "" {
			return
		}
		for _, value := range values {
			w.visit(value, map[types.Object]bool{}, func(to, member string) {
				found = append(found, featureReference{from, to, member})
			})
		}
	}
	for _, f := range files {
		for node := range ast.Preorder(f) {
			switch n := node.(type) {
			case *ast.CallExpr:
				if method, ok := n.Fun.(*ast.SelectorExpr); !ok || method.Sel.Name != sessionWrapper {
					give(n.Fun, n.Args...)
				}
			case *ast.CompositeLit:
				give(n.Type, n.Elts...)
			case *ast.AssignStmt:
				if field, ok := n.Lhs[0].(*ast.SelectorExpr); ok {
					give(field.X, n.Rhs...)
				}
			}
		}
	}
	return found
}

// object returns what a name or a selection in the root package refers to, or nil.
func (w *wiring) object(e ast.Expr) types.Object {
	switch e := e.(type) {
	case *ast.Ident:
		return w.info.ObjectOf(e)
	case *ast.SelectorExpr:
		return w.info.ObjectOf(e.Sel)
	}
	return nil
}

func (w *wiring) assign(to types.Object, value ast.Node) {
	if to != nil {
		w.values[to] = append(w.values[to], value)
	}
}

// index fills the maps. It is a function for ast.Inspect.
func (w *wiring) index(node ast.Node) bool {
	switch n := node.(type) {
	case *ast.Field:
		for _, name := range n.Names {
			w.declared[w.object(name)] = n.Type
		}
	case *ast.ValueSpec:
		for i, name := range n.Names {
			w.declared[w.object(name)] = n.Type
			if len(n.Values) > 0 {
				w.assign(w.object(name), n.Values[min(i, len(n.Values)-1)])
			}
		}
	case *ast.AssignStmt:
		for i, value := range n.Rhs { // of several results, the others are errors and flags
			w.assign(w.object(n.Lhs[i]), value)
		}
	case *ast.FuncDecl:
		w.assign(w.object(n.Name), n.Body)
		w.results[w.object(n.Name)] = n.Type.Results
	case *ast.CallExpr:
		if f, ok := w.object(n.Fun).(*types.Func); ok && !isAdd(n) {
			params := f.Signature().Params()
			for i, arg := range n.Args {
				w.assign(params.At(min(i, params.Len()-1)), arg)
			}
		}
	}
	return true
}

// isAdd reports whether a call is of add, which returns its last argument.
func isAdd(call *ast.CallExpr) bool {
	name, ok := call.Fun.(*ast.Ident)
	return ok && name.Name == "add"
}

// featureOf returns the feature that a package, a type or a value belongs to, or "".
func (w *wiring) featureOf(node ast.Node, seen map[types.Object]bool) string {
	switch n := node.(type) {
	case *ast.StarExpr:
		return w.featureOf(n.X, seen)
	case *ast.UnaryExpr:
		return w.featureOf(n.X, seen)
	case *ast.ParenExpr:
		return w.featureOf(n.X, seen)
	case *ast.CompositeLit:
		return w.featureOf(n.Type, seen)
	case *ast.CallExpr:
		if isAdd(n) {
			return w.featureOf(n.Args[1], seen)
		}
		return w.featureOf(n.Fun, seen)
	case *ast.SelectorExpr:
		if w.object(n) == nil { // it is declared in another package
			return w.featureOf(n.X, seen)
		}
		return w.featureOf(n.Sel, seen)
	case *ast.Ident:
		return w.featureOfObject(w.object(n), seen)
	}
	return ""
}

func (w *wiring) featureOfObject(o types.Object, seen map[types.Object]bool) string {
	if imported, ok := o.(*types.PkgName); ok {
		return featureIn(short(imported.Imported().Path()))
	}
	if o == nil || seen[o] {
		return ""
	}
	seen[o] = true
	if results := w.results[o]; results != nil {
		return w.featureOf(results.List[0].Type, seen)
	}
	if declared := w.declared[o]; declared != nil {
		return w.featureOf(declared, seen)
	}
	if values := w.values[o]; len(values) > 0 {
		return w.featureOf(values[0], seen)
	}
	return ""
}

// visit reports the features that a node names, directly or through the root's variables and functions.
func (w *wiring) visit(node ast.Node, seen map[types.Object]bool, report func(feature, member string)) {
	ast.Inspect(node, func(node ast.Node) bool {
		e, _ := node.(ast.Expr)
		if call, ok := e.(*ast.CallExpr); ok && isAdd(call) {
			w.visit(call.Args[1], seen, report)
			return false
		}
		selection, _ := e.(*ast.SelectorExpr)
		if selection != nil && w.object(e) == nil {
			feature := w.featureOfObject(w.object(selection.X), map[types.Object]bool{})
			if feature != "" {
				report(feature, selection.Sel.Name)
			}
			return feature == ""
		}
		if o := w.object(e); o != nil {
			w.visitObject(o, seen, report)
			return false
		}
		return true
	})
}

func (w *wiring) visitObject(o types.Object, seen map[types.Object]bool, report func(feature, member string)) {
	if feature := w.featureOfObject(o, map[types.Object]bool{}); feature != "" {
		report(feature, "")
		return
	}
	if seen[o] || w.isComponent(o) {
		return
	}
	seen[o] = true
	for _, value := range w.values[o] {
		w.visit(value, seen, report)
	}
	if v, ok := o.(*types.Var); ok && strings.HasSuffix(v.Type().String(), ".assembly") {
		report(wholeAssembly, "")
	}
}

// isComponent reports whether o is a field with another part of the node. What that uses is its own affair.
func (w *wiring) isComponent(o types.Object) bool {
	v, ok := o.(*types.Var)
	if !ok || !v.IsField() {
		return false
	}
	_, isPointer := w.declared[o].(*ast.StarExpr)
	return isPointer
}

// importedReferences returns the imports of one feature's packages from another's.
func importedReferences(pkgs []listed) (found []featureReference) {
	for _, p := range pkgs {
		from := featureIn(short(p.ImportPath))
		for _, i := range p.Imports {
			found = append(found, featureReference{from, featureIn(short(i)), ""})
		}
	}
	return slices.DeleteFunc(found, func(r featureReference) bool { return r.from == "" || r.to == "" })
}
