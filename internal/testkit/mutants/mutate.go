package main

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/tools/go/packages"
)

// switches is the file that a mutated package has besides its own.
const switches = `package %s

import ("fmt"; "os"; "strconv"; "sync/atomic")

var (
	mutantOn, _  = strconv.Atoi(os.Getenv("MUTANT"))
	mutantLog, _ = os.Create(os.Getenv("MUTANTS_MET"))
	mutantMet    [%d]atomic.Bool
)

func mutant(n int) bool {
	if mutantLog != nil && !mutantMet[n].Swap(true) { fmt.Fprintln(mutantLog, n) }
	return n == mutantOn
}

type mutantNumber interface { ~int|~int8|~int16|~int32|~int64|~uint|~uint8|~uint16|~uint32|~uint64|~uintptr|~float32|~float64 }

func mutantADD[T mutantNumber](n int, a, b T) T { if mutant(n) { return a - b }; return a + b }
func mutantSUB[T mutantNumber](n int, a, b T) T { if mutant(n) { return a + b }; return a - b }
func mutantMUL[T mutantNumber](n int, a, b T) T { if mutant(n) { return a / b }; return a * b }
func mutantQUO[T mutantNumber](n int, a, b T) T { if mutant(n) { return a * b }; return a / b }
`

// A mutant is one small change of a package.
type mutant struct {
	id   string // file, function and what is changed: the same as long as these say the same
	line int
}

// A mutator puts switches for all mutants into the files of a package, as text between
// that which is there: lines stay what they are.
type mutator struct {
	pkg     *packages.Package
	mutants []mutant // the first has the number 1

	src            []byte
	file, function string
	results        *ast.FieldList // of the function around
	before, after  map[int]string // what comes to an offset
}

// mutate returns the sources of some files of a package, none for all, with a switch for
// each mutant.
func mutate(p *packages.Package, dir string, files []string) (sources map[string]string, mutants []mutant) {
	m, sources := mutator{pkg: p}, map[string]string{}
	for i, path := range p.CompiledGoFiles {
		name := filepath.Base(path)
		if len(files) > 0 && !slices.Contains(files, name) || ast.IsGenerated(p.Syntax[i]) {
			continue
		}
		m.src = must(os.ReadFile(path))
		m.file, m.before, m.after = dir+"/"+name, map[int]string{}, map[int]string{}
		for _, d := range p.Syntax[i].Decls {
			if fn, ok := d.(*ast.FuncDecl); ok && fn.Body != nil {
				m.function, m.results = fn.Name.Name, fn.Type.Results
				ast.Inspect(fn.Body, m.visit)
			}
		}
		var out strings.Builder
		for at, b := range append(m.src, '\n') {
			out.WriteString(m.after[at] + m.before[at] + string([]byte{b}))
		}
		sources[path] = out.String()
	}
	sources[filepath.Join(filepath.Dir(p.CompiledGoFiles[0]), "mutants_.go")] = fmt.Sprintf(switches, p.Name, len(m.mutants)+1)
	return sources, m.mutants
}

func (m *mutator) offset(p token.Pos) int { return m.pkg.Fset.Position(p).Offset }

func (m *mutator) text(n ast.Node) string { return string(m.src[m.offset(n.Pos()):m.offset(n.End())]) }

// add notes a mutant, and puts text around a node in which %d is its number. What is added
// later is within.
func (m *mutator) add(n ast.Node, what, before, after string) {
	id := fmt.Sprintf("%s %s: %s", m.file, m.function, strings.Join(strings.Fields(what), " "))
	for slices.ContainsFunc(m.mutants, func(x mutant) bool { return x.id == id }) {
		id += " again"
	}
	m.mutants = append(m.mutants, mutant{id, m.pkg.Fset.Position(n.Pos()).Line})
	number := fmt.Sprint(len(m.mutants))
	m.before[m.offset(n.Pos())] += strings.ReplaceAll(before, "%d", number)
	m.after[m.offset(n.End())] = strings.ReplaceAll(after, "%d", number) + m.after[m.offset(n.End())]
}

// visit mutates what is in a node, from the outside to the inside.
func (m *mutator) visit(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.FuncLit:
		around := m.results
		m.results = n.Type.Results
		ast.Inspect(n.Body, m.visit)
		m.results = around
		return false
	case *ast.BlockStmt:
		m.statements(n.List)
	case *ast.CommClause:
		m.statements(n.Body)
	case *ast.CaseClause:
		m.statements(n.Body)
		for _, e := range n.List {
			m.condition(e)
		}
	case *ast.IfStmt:
		m.condition(n.Cond)
	case *ast.ForStmt:
		m.condition(n.Cond)
	case *ast.BinaryExpr:
		m.binary(n)
	}
	return true
}

// statements leaves out one after the other, and has returns return zeros. What declares
// or ends stays, and so do locks: without them a test hangs or is lucky, and says nothing.
func (m *mutator) statements(list []ast.Stmt) {
	for _, s := range list {
		text, _, _ := strings.Cut(m.text(s), "\n")
		switch s := s.(type) {
		case *ast.ReturnStmt:
			m.zeros(s, text)
			continue
		case *ast.AssignStmt:
			if s.Tok == token.DEFINE {
				continue
			}
		case *ast.ExprStmt, *ast.DeferStmt, *ast.IncDecStmt, *ast.SendStmt, *ast.GoStmt:
			if strings.HasSuffix(text, "ock()") || strings.HasPrefix(text, "panic(") {
				continue
			}
		default:
			continue
		}
		m.add(s, "no "+text, "if !mutant(%d) { ", " }")
	}
}

// zeros has a return give zeros, if it does not. Where the last result says that there is
// none, the others are not to be looked at.
func (m *mutator) zeros(s *ast.ReturnStmt, text string) {
	says := func(e ast.Expr) bool {
		is := m.pkg.TypesInfo.Types[e]
		zero := is.Value != nil && slices.Contains([]string{"0", "false", `""`}, is.Value.ExactString())
		return !is.IsNil() && !zero && !strings.HasSuffix(m.text(e), "{}")
	}
	if n := len(s.Results); n > 1 && m.text(s.Results[n-1]) == "false" || !slices.ContainsFunc(s.Results, says) {
		return
	}
	var zeros []string
	for _, f := range m.results.List {
		zeros = append(zeros, slices.Repeat([]string{"*new(" + m.text(f.Type) + ")"}, max(1, len(f.Names)))...)
	}
	m.add(s, "zeros for "+text, "if mutant(%d) { return "+strings.Join(zeros, ", ")+" }; ", "")
}

// condition negates one that has no parts.
func (m *mutator) condition(e ast.Expr) {
	b, ok := e.(*ast.BinaryExpr)
	if is := m.pkg.TypesInfo.Types[e]; e == nil || ok && (b.Op == token.LAND || b.Op == token.LOR) ||
		is.Value != nil || !types.Identical(types.Default(is.Type), types.Typ[types.Bool]) {
		return
	}
	m.add(e, "not "+m.text(e), "((", ") != mutant(%d))")
}

// binary leaves out parts of conditions, moves boundaries and swaps arithmetic. A switch is
// asked only where it makes a difference, so that just the tests run that could notice.
func (m *mutator) binary(e *ast.BinaryExpr) {
	x, y := m.text(e.X), m.text(e.Y)
	swap := map[token.Token]string{token.LSS: "<=", token.GTR: ">=", token.LEQ: "<", token.GEQ: ">", token.ADD: "-", token.SUB: "+", token.MUL: "/", token.QUO: "*"}[e.Op]
	what := fmt.Sprintf("%s %s %s, not %v", x, swap, y, e.Op)
	switch is := m.pkg.TypesInfo.Types[e]; e.Op {
	case token.LAND, token.LOR:
		for _, part := range []ast.Expr{e.X, e.Y} {
			if b, ok := part.(*ast.BinaryExpr); ok && b.Op == e.Op {
				continue
			}
			left := map[token.Token]string{token.LAND: ") || mutant(%d))", token.LOR: ") && !mutant(%d))"}[e.Op]
			m.add(part, m.text(e)+" without "+m.text(part), "((", left)
		}
	case token.LSS, token.GTR:
		m.add(e, what, "((", ") || ("+x+") == ("+y+") && mutant(%d))")
	case token.LEQ, token.GEQ:
		m.add(e, what, "((", ") && !(("+x+") == ("+y+") && mutant(%d)))")
	case token.ADD, token.SUB, token.MUL, token.QUO:
		if t, ok := is.Type.Underlying().(*types.Basic); ok && is.Value == nil && t.Info()&types.IsNumeric != 0 {
			m.add(e, what, map[token.Token]string{token.ADD: "mutantADD", token.SUB: "mutantSUB", token.MUL: "mutantMUL", token.QUO: "mutantQUO"}[e.Op]+"(%d, ", ")")
			m.before[m.offset(e.OpPos)] += ", /*"
			m.after[m.offset(e.OpPos)+1] += "*/"
		}
	}
}
