package repo_test

import (
	"fmt"
	"go/build/constraint"
	"io/fs"
	"maps"
	"os"
	"path"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// go test succeeds when -run, -bench or -fuzz matches nothing, so a renamed, moved or tagged
// test would silently drop out of a script, and a command in a document would prove nothing.

var (
	testDecl    = regexp.MustCompile(`(?m)^func ((?:Test|Fuzz|Benchmark|Example)\w*)\(`)
	buildLine   = regexp.MustCompile(`(?m)^//go:build .*`)
	testCommand = regexp.MustCompile("(?:\\bgo test|\\brun_tests| -test\\.run) [^`]*(?:` in ([\\w/-]+/[\\w/-]+))?")
	shellWord   = regexp.MustCompile(`(?:'[^']*'|"[^"]*"|[^\s'"])+`)
	changeDir   = regexp.MustCompile(`\bcd ([\w/-]+)`)
	variable    = regexp.MustCompile(`\$[\w{(]`)
	quotedName  = regexp.MustCompile("`((?:Test|Fuzz|Benchmark)[A-Z]\\w*)[`/ ]")
)

// optionalTags are the build tags that a command has to name. All others count as set.
var optionalTags = []string{"e2e", "compat"}

// placeholders name no test on purpose. The later ones are names in the HTTP API.
var placeholders = []string{"TestName", "^$", "xxx", "TestHookResponse", "TestBotResponse", "TestPush", "TestPushResponse"}

func TestSelectionsMatch(t *testing.T) { report(t, checkSelections(os.DirFS("."))) }

// TestSelectionRulesBite checks one stale selection of each kind, and some that are correct.
func TestSelectionRulesBite(t *testing.T) {
	check := func(file, text string) []string {
		return checkSelections(fstest.MapFS{
			"a/a_test.go": {Data: []byte("package a\nfunc TestOne()\nfunc TestTwo()\nfunc FuzzIt()\nfunc BenchmarkIt()\n")},
			"a/e_test.go": {Data: []byte("//go:build e2e && unix\n\npackage a\nfunc TestSlow()\n")},
			"b/b_test.go": {Data: []byte("package b\nfunc TestOther()\n")},
			file:          {Data: []byte(text)},
		})
	}
	for _, c := range []struct{ file, text, want string }{
		{".ci/x", "go test -run Gone ./a", `.ci/x:1: -run "Gone" matches no test`},
		{".ci/x", "go test -run 'One|Gone' ./a", `.ci/x:1: -run "Gone" matches no test`},
		{".ci/x", "go test -run '^Test(One|Three)$' ./a", `.ci/x:1: -run "(?-m:\\ATestThree$)" matches no test`},
		{".ci/x", "run_tests name -run Other ./a", `.ci/x:1: -run "Other" matches no test`},
		{".ci/x", "go test -run=Slow ./a", `.ci/x:1: -run "Slow" matches no test`},
		{".ci/x", "go test -run One ./a ./b", `.ci/x:1: -run "One" matches no test in b`},
		{".ci/x", "go test -run '^$' -fuzz One ./a", `.ci/x:1: -fuzz "One" matches no test`},
		{".ci/x", "f() {\n  cd a\n}\ngo test -run One .", `.ci/x:4: -run "One" matches no test`},
		{".ci/x", `"$built" -test.run "^TestGone\$"`, `.ci/x:1: -run "^TestGone$" matches no test`},
		{"Makefile", "\tgo test -run '^$$' -bench '^BenchmarkGone$$' ./a", `Makefile:1: -bench "^BenchmarkGone$" matches no test`},
		{"x.md", "| `go test -run 'One\\|Gone' ./a` |", `x.md:1: -run "Gone" matches no test`},
		{"x.md", "See `TestGone`.", "x.md:1: there is no TestGone"},
	} {
		expect(t, check(c.file, c.text), c.want)
	}
	report(t, check(".ci/x", "go test -tags e2e -run 'Slow|One/sub' ./a >log\n(cd b && go test -run Other .)\ngo test -run \"$any\" ./a\n"))
	report(t, check("x.md", "`go test -run 'One\\|Other' ./...`, `go test -C a -run xxx -bench It`, `TestSlow`"))
}

// declaredTest is a test, fuzz target, benchmark or example.
type declaredTest struct {
	name, dir string
	build     constraint.Expr // nil if its file has no constraint
}

// checkSelections finds the test selections and test names in scripts, pipelines and
// documents that match no test. It cannot check subtests, nor patterns with shell variables:
// scripts that use those check the output of the run.
func checkSelections(tree fs.FS) (found []string) {
	var tests []declaredTest
	texts := map[string]string{}
	err := fs.WalkDir(tree, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() {
			if slices.Contains([]string{".git", "bin", "dist", "testdata", "node_modules"}, d.Name()) {
				return fs.SkipDir
			}
			return nil
		}
		isTest := strings.HasSuffix(name, "_test.go")
		if !isTest && (!slices.Contains([]string{"", ".md", ".sh", ".yml"}, path.Ext(name)) || name == "CHANGELOG.md") {
			return nil
		}
		src, err := fs.ReadFile(tree, name)
		if !isTest {
			texts[name] = string(src)
			return err
		}
		build, _ := constraint.Parse(string(buildLine.Find(src)))
		for _, m := range testDecl.FindAllSubmatch(src, -1) {
			tests = append(tests, declaredTest{string(m[1]), path.Dir(name), build})
		}
		return err
	})
	if err != nil {
		return []string{err.Error()}
	}
	for _, name := range slices.Sorted(maps.Keys(texts)) {
		found = append(found, checkText(name, texts[name], tests)...)
	}
	return found
}

// checkText checks one script or document.
func checkText(file, text string, tests []declaredTest) (found []string) {
	document, dir := path.Ext(file) == ".md", "."
	for i, line := range strings.Split(text, "\n") {
		var problems []string
		if m := changeDir.FindStringSubmatch(line); m != nil && !document {
			dir = m[1]
		}
		for _, m := range testCommand.FindAllStringSubmatch(line, -1) {
			command, _, _ := strings.Cut(m[0], "`")
			s := parseSelection(command, dir)
			if m[1] != "" {
				s.dir = m[1]
			}
			problems = append(problems, s.check(tests)...)
		}
		if line == "}" || strings.Contains(line, "(cd ") {
			dir = "." // the function or subshell has ended
		}
		for _, m := range quotedName.FindAllStringSubmatch(line, -1) {
			if document && !slices.Contains(placeholders, m[1]) && !slices.ContainsFunc(tests, func(d declaredTest) bool { return d.name == m[1] }) {
				problems = append(problems, "there is no "+m[1])
			}
		}
		for _, p := range problems {
			found = append(found, fmt.Sprintf("%s:%d: %s", file, i+1, p))
		}
	}
	return found
}

// selection is what a command line asks go test, or a test binary, to run.
type selection struct {
	dir      string
	packages []string // relative to dir
	tags     []string
	patterns map[string]string // by flag
}

// unescape removes the quoting of the shell, of make and of Markdown tables.
var unescape = strings.NewReplacer(`'`, "", `"`, "", `\$`, "$", "$$", "$", `\|`, "|")

func parseSelection(command, dir string) selection {
	s := selection{dir: dir, patterns: map[string]string{}}
	words := shellWord.FindAllString(command, -1)
	if words[0] == "-test.run" { // a test binary, of an unknown package
		s.dir, s.packages, s.tags = ".", []string{"./..."}, optionalTags
	}
	for i, word := range words {
		if strings.ContainsAny(word[:1], "|&>#") {
			break
		}
		flag, value, joined := strings.Cut(strings.Replace(word, "-test.", "-", 1), "=")
		if !joined && i+1 < len(words) {
			value = words[i+1]
		}
		switch value = unescape.Replace(value); flag {
		case "-run", "-bench", "-fuzz":
			if !slices.Contains(placeholders, value) && !variable.MatchString(value) && value != "" {
				s.patterns[flag] = value
			}
		case "-tags":
			s.tags = strings.Split(value, ",")
		case "-C":
			s.dir = value
		}
		name := strings.TrimRight(unescape.Replace(word), ");")
		if (name == "." || strings.HasPrefix(name, "./")) && !slices.Contains([]string{"-run", "-bench"}, words[i-min(i, 1)]) {
			s.packages = append(s.packages, name)
		}
	}
	if len(s.packages) == 0 {
		s.packages = []string{"."}
	}
	return s
}

// selectable gives the prefixes of the names that each flag selects from.
var selectable = map[string][]string{"-run": {"Test", "Fuzz", "Example"}, "-bench": {"Benchmark"}, "-fuzz": {"Fuzz"}}

// check requires a match for each alternative of each pattern, and in each package.
func (s selection) check(tests []declaredTest) (problems []string) {
	for _, flag := range slices.Sorted(maps.Keys(s.patterns)) {
		top, _, _ := strings.Cut(s.patterns[flag], "/")
		parsed, err := syntax.Parse(top, syntax.Perl)
		if err != nil {
			return []string{err.Error()}
		}
		matches := func(pattern string, packages ...string) bool {
			re := regexp.MustCompile(pattern)
			return slices.ContainsFunc(tests, func(d declaredTest) bool {
				kind := slices.ContainsFunc(selectable[flag], func(prefix string) bool { return strings.HasPrefix(d.name, prefix) })
				return kind && re.MatchString(d.name) && s.builds(d, packages)
			})
		}
		each := []string{top}
		if strings.ContainsAny(top, "|[") {
			each = alternatives(parsed)
		}
		for _, pattern := range each {
			if !matches(pattern, s.packages...) {
				problems = append(problems, fmt.Sprintf("%s %q matches no test in %s of %s with tags %q", flag, pattern, s.packages, s.dir, s.tags))
			}
		}
		for _, p := range s.packages {
			if len(s.packages) > 1 && !matches(top, p) {
				problems = append(problems, fmt.Sprintf("%s %q matches no test in %s", flag, top, path.Join(s.dir, p)))
			}
		}
	}
	return problems
}

// builds reports whether a test is in one of the packages, given the tags of the selection.
func (s selection) builds(d declaredTest, packages []string) bool {
	set := func(tag string) bool { return slices.Contains(s.tags, tag) || !slices.Contains(optionalTags, tag) }
	if d.build != nil && !d.build.Eval(set) {
		return false
	}
	return slices.ContainsFunc(packages, func(p string) bool {
		p = path.Join(s.dir, p)
		below, all := strings.CutSuffix(p, "...")
		return d.dir == p || all && strings.HasPrefix(d.dir+"/", below)
	})
}

// maxExpandedClass is the largest character class that counts as a list of alternatives.
const maxExpandedClass = 8

// alternatives expands a pattern into one pattern for each choice that it offers:
// "Fault(1|2[45])" into Fault1, Fault24 and Fault25.
func alternatives(re *syntax.Regexp) (all []string) {
	var expand func(re *syntax.Regexp) [][]*syntax.Regexp
	expand = func(re *syntax.Regexp) (choices [][]*syntax.Regexp) {
		switch re.Op {
		case syntax.OpCapture, syntax.OpAlternate:
			for _, sub := range re.Sub {
				choices = append(choices, expand(sub)...)
			}
			return choices
		case syntax.OpConcat:
			choices = [][]*syntax.Regexp{nil}
			for _, sub := range re.Sub {
				var longer [][]*syntax.Regexp
				for _, head := range choices {
					for _, tail := range expand(sub) {
						longer = append(longer, slices.Concat(head, tail))
					}
				}
				choices = longer
			}
			return choices
		case syntax.OpCharClass: // the parser also turns "0|2" into a class
			for bounds := range slices.Chunk(re.Rune, 2) {
				for r := bounds[0]; r <= bounds[1] && len(choices) <= maxExpandedClass; r++ {
					choices = append(choices, []*syntax.Regexp{{Op: syntax.OpLiteral, Rune: []rune{r}}})
				}
			}
			if len(choices) <= maxExpandedClass {
				return choices
			}
		}
		return [][]*syntax.Regexp{{re}}
	}
	for _, parts := range expand(re) {
		all = append(all, (&syntax.Regexp{Op: syntax.OpConcat, Sub: parts}).String())
	}
	return all
}
