package repo_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// featureOrder lists the folders in internal/feature. Each may use only those before it, whether by an
// import or through the root package. ARCHITECTURE.md shows the same order.
var featureOrder = strings.Fields(`
	usage handover moderation home limited
	e2ee attachment e2eebackup function filter profile knowledge bot
	conversations online email push missed webhook
	team external signin call tenant sso
	rooms channels incoming inbox retention
	forward linkpreview block saved offline search`)

// laterReferences are the exceptions. Never add one: move the shared code to an earlier place, or let
// the later feature register for an event of the earlier one.
var laterReferences = []string{
	// Lists compute the entries that the fan-out would have written, by the fan-out's rules.
	"conversations -> inbox.Alerting",
	"conversations -> inbox.Annotate",
}

// mayCircle are the features that may depend on each other through those exceptions.
var mayCircle = []string{"conversations", "inbox", "online", "push"}

// wholeAssembly stands for a feature in a reference to the root's assembly, which has all of them.
const wholeAssembly = "assembly"

// A featureReference is a use of one feature by another. member is "" for an import or a whole service.
type featureReference struct{ from, to, member string }

func (r featureReference) String() string {
	return strings.TrimSuffix(r.from+" -> "+r.to+"."+r.member, ".")
}

// featureIn returns the feature that a folder belongs to. It is "" also for the helpers that layers
// puts below all features.
func featureIn(dir string) string {
	rest, ok := strings.CutPrefix(dir, "internal/feature/")
	if layer, _ := layerOf(dir); !ok || layer != layerFeature {
		return ""
	}
	name, _, _ := strings.Cut(rest, "/")
	return name
}

func TestFeaturesHaveAnOrder(t *testing.T) {
	names, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	var sources []string
	for _, name := range slices.DeleteFunc(names, func(name string) bool { return strings.HasSuffix(name, "_test.go") }) {
		sources = append(sources, fileText(t, name))
	}
	pkgs, wired := list(t), referencesIn(t, sources...)
	if len(wired) < len(featureOrder) {
		t.Errorf("only %d references were found in the root package", len(wired))
	}
	var features []string
	for _, p := range pkgs {
		features = append(features, featureIn(short(p.ImportPath)))
	}
	references := append(wired, importedReferences(pkgs)...)
	report(t, checkFeatureNames(featureOrder, features))
	report(t, checkOrder(featureOrder, laterReferences, references))
	report(t, checkCircles(references))
}

func TestArchitectureShowsTheOrder(t *testing.T) {
	_, section, _ := strings.Cut(fileText(t, "ARCHITECTURE.md"), "\n### The order of features\n")
	section, _, _ = strings.Cut(section, "\n#")
	var shown []string
	for _, row := range regexp.MustCompile("(?m)^\\|.*\\| (`.*`) \\|$").FindAllStringSubmatch(section, -1) {
		shown = append(shown, strings.Split(strings.ReplaceAll(row[1], "`", ""), ", ")...)
	}
	if !slices.Equal(shown, featureOrder) {
		t.Errorf("ARCHITECTURE.md shows the order\n%v, but featureOrder is\n%v", shown, featureOrder)
	}
}

func fileText(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func referencesIn(t *testing.T, sources ...string) []featureReference {
	t.Helper()
	fset, files := token.NewFileSet(), []*ast.File{}
	for _, source := range sources {
		f, err := parser.ParseFile(fset, "", source, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, f)
	}
	return wiredReferences(fset, files)
}

// checkFeatureNames compares the order with the features that exist.
func checkFeatureNames(order, features []string) (found []string) {
	for _, name := range slices.Compact(slices.Sorted(slices.Values(features))) {
		if name != "" && !slices.Contains(order, name) {
			found = append(found, name+" is not in featureOrder: add it after the features that it uses")
		}
	}
	for i, name := range order {
		if !slices.Contains(features, name) || slices.Index(order, name) != i {
			found = append(found, name+" is no feature, or is repeated: remove it from featureOrder")
		}
	}
	return found
}

// checkOrder finds the references to later features, and the exceptions that nothing needs.
func checkOrder(order, exceptions []string, references []featureReference) (found []string) {
	var later []string
	for _, r := range references {
		if r.to == wholeAssembly || slices.Index(order, r.to) > slices.Index(order, r.from) {
			later = append(later, r.String())
		}
	}
	for _, r := range slices.Compact(slices.Sorted(slices.Values(later))) {
		if !slices.Contains(exceptions, r) {
			found = append(found, r+" refers to a later feature: see laterReferences")
		}
	}
	for _, r := range exceptions {
		if !slices.Contains(later, r) {
			found = append(found, r+" no longer refers to a later feature: remove it from laterReferences")
		}
	}
	return found
}

// checkCircles finds the features that an exception has drawn into a circle.
func checkCircles(references []featureReference) (found []string) {
	uses := map[string][]string{}
	for _, r := range references {
		if r.from != r.to && !slices.Contains(uses[r.from], r.to) {
			uses[r.from] = append(uses[r.from], r.to)
		}
	}
	for feature, direct := range uses {
		reached := slices.Clone(direct)
		for i := 0; i < len(reached); i++ {
			for _, next := range uses[reached[i]] {
				if !slices.Contains(reached, next) {
					reached = append(reached, next)
				}
			}
		}
		if slices.Contains(reached, feature) && !slices.Contains(mayCircle, feature) {
			found = append(found, feature+" depends on itself through other features")
		}
	}
	slices.Sort(found)
	return found
}

// TestOrderRulesBite hides a reference in each way that the root package could.
func TestOrderRulesBite(t *testing.T) {
	const root = `package starling
		import ("` + module + `/internal/feature/early"; renamed "` + module + `/internal/feature/late/part")
		type assembly struct { first *early.Service; second *renamed.Service; ask func() }
		func add[C any](a *assembly, c C) C { return c }
		func (a *assembly) helper() { a.inner() }
		func (a *assembly) inner() { a.second.Ask() }
		func (a *assembly) getFirst() *early.Service { return a.first }
		func (a *assembly) pass(ask func()) { early.New(ask) }
		func (a *assembly) build() {`
	order := []string{"early", "late"}
	const method, whole = "early -> late.Ask refers", "early -> late refers"
	for name, c := range map[string]struct{ code, want string }{
		"method value":    {"a.first = add(a, early.New(early.Config{Ask: a.second.Ask}))", method},
		"closure":         {"early.Register(early.Config{Ask: func() { a.second.Ask() }})", method},
		"helper methods":  {"early.New(early.Config{Ask: a.helper})", method},
		"setter":          {"a.first.SetAsker(a.second)", whole},
		"setter of part":  {"a.first.Part().SetAsker(a.second.Ask)", method},
		"setter of local": {"s := add(a, early.New()); s.SetAsker(a.second.Ask)", method},
		"getter":          {"a.getFirst().SetAsker(a.second.Ask)", method},
		"field":           {"var cfg early.Config; cfg.Ask = a.second.Ask", method},
		"local service":   {"s, _ := renamed.New(); early.New(s.Ask)", method},
		"local closure":   {"ask := func() { a.second.Ask() }; early.New(ask)", method},
		"stored closure":  {"a.ask = a.helper; early.New(a.ask)", method},
		"parameter":       {"a.pass(a.helper)", method},
		"adapter":         {"early.New(struct{ s any }{a.second})", whole},
		"function":        {"early.New(renamed.Ask)", method},
		"assembly":        {"early.New(a)", "early -> assembly refers"},
	} {
		t.Run(name, func(t *testing.T) { expect(t, checkOrder(order, nil, referencesIn(t, root+c.code+"}")), c.want) })
	}
	sound := referencesIn(t, root+"a.second = add(a, renamed.New(renamed.Config{First: a.first, Ask: a.getFirst}))}")
	report(t, checkOrder(order, nil, sound))
	expect(t, checkOrder(order, []string{"early -> late.Ask"}, sound), "early -> late.Ask no longer")

	upward := importedReferences([]listed{imports("internal/feature/early/part", "internal/feature/late")})
	expect(t, checkOrder(order, nil, upward), whole)
	expect(t, checkCircles(append(sound, upward...)), "early depends on itself")
	expect(t, checkFeatureNames(order, []string{"early", "late", "new"}), "new is not in featureOrder")
	expect(t, checkFeatureNames(order, []string{"early"}), "late is no feature")
}
