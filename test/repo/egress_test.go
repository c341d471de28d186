package repo_test

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// outbound matches, by import path, the names that reach the machine's network or its DNS.
var outbound = map[string]*regexp.Regexp{
	"net":                               regexp.MustCompile(`^(Dial.*|Resolve.*|DefaultResolver|Lookup(Addr|CNAME|Host|IP|MX|NS|SRV|TXT)|Listen(Config|IP|MulticastUDP|Packet|UDP))$`),
	"crypto/tls":                        regexp.MustCompile(`^Dial`),
	"net/http":                          regexp.MustCompile(`^(Default(Client|Transport)|Get|Head|Post|PostForm|ProxyFromEnvironment)$`),
	"net/http/httputil":                 regexp.MustCompile(`^NewSingleHostReverseProxy$`),
	"net/smtp":                          regexp.MustCompile(`^(Dial|SendMail)$`),
	"github.com/gobwas/ws":              regexp.MustCompile(`^(Dial|DefaultDialer)$`),
	"github.com/quic-go/quic-go":        regexp.MustCompile(`^DialAddr`),
	module + "/blob":                    regexp.MustCompile(`^NewBucket$`),
	module + "/internal/retry/addrrace": regexp.MustCompile(`^(Dialer|TCP)$`),
	module + "/internal/httpproxy":      regexp.MustCompile(`^Dial$`),
}

// dialerField names the field without which a value of each type uses the machine's network.
var dialerField = map[string]string{
	"net/http.Client":                "Transport",
	"net/http.Transport":             "DialContext",
	"net/http/httputil.ReverseProxy": "Transport",
	"github.com/gobwas/ws.Dialer":    "NetDial",
}

// outboundUses lists the permitted uses as "file:function name", each with what keeps a
// simulated node from it.
var outboundUses = map[string]string{
	"hook/address.go:newAddressRules net.DefaultResolver":                     "behind Allowlist.CheckLookup",
	"hook/address.go:addressRules.proxied httpproxy.Dial":                     "behind Allowlist.CheckDial",
	"hook/caller.go:addressRules.newTransport net.Dialer":                     "behind Allowlist.Guard",
	"hook/outbound.go:addressRules.outbound net.Dialer":                       "behind Allowlist.Guard",
	"internal/testkit/egress/egress.go:Allow net.Dialer":                      "behind Allowlist.Guard",
	"internal/retry/addrrace/addrrace.go:TCP net.Dialer":                      "its callers are checked",
	"internal/retry/addrrace/addrrace.go:Dialer.Dial net.DefaultResolver":     "its callers are checked",
	"internal/httpproxy/httpproxy.go:Dial net.Dialer":                         "its callers are checked",
	"internal/feature/attachment/store.go:Service.openStores blob.NewBucket":  "Hooks.OpenBucket replaces it",
	"internal/feature/bot/llm/call.go:call.do http.DefaultClient":             "a node always passes its client",
	"internal/feature/bot/toolset/http.go:transportOf http.DefaultTransport":  "a node always passes its client",
	"internal/core/outgoing/outgoing.go:Gate.RoundTrip http.DefaultTransport": "Env.Transport replaces it",
	"internal/ops/nearest/listing.go:ResolverFor net.DefaultResolver":         "unused on an egress.NoDNS",
	"internal/wanem/wanem.go:Wrap net.ResolveUDPAddr":                         "a simulated node refuses Config.WAN",
	"mesh/forwardsocket.go:forwarder.open net.ListenUDP":                      "only beside a real socket",
	"mesh/resolve.go: net.Resolver":                                           "unused on an egress.NoDNS",
}

// realNetwork are the folders whose code is no part of a node or of a simulation.
var realNetwork = []string{
	"bench", "client", "cmd", "deploy", "examples", "sdk", "test/compat", "test/docs", "test/sdkclients", "web/e2e",
}

// TestNodesDialThroughEnv finds new ways for a simulated node to leave the machine.
func TestNodesDialThroughEnv(t *testing.T) { report(t, checkEgress(os.DirFS("."), outboundUses)) }

// TestEgressRulesBite breaks each rule once.
func TestEgressRulesBite(t *testing.T) {
	const head = "package p\nimport (\"net\"; web \"net/http\"; \"" + module + "\"; \"" + module + "/blob\")\n"
	check := func(file, body string, permitted map[string]string) []string {
		return checkEgress(fstest.MapFS{file: {Data: []byte(head + "func f() { " + body + " }")}}, permitted)
	}
	for _, c := range []struct{ file, body, want string }{
		{"relay/a.go", "net.DialTimeout()", "net.DialTimeout"},
		{"relay/a.go", "var d net.Dialer", "net.Dialer"},
		{"relay/a.go", "net.DefaultResolver.LookupHost()", "net.DefaultResolver"},
		{"a.go", "web.Get()", "http.Get"},
		{"relay/a.go", "_ = &web.Client{Timeout: 1}", "http.Client without Transport"},
		{"relay/a.go", "_ = new(web.Transport)", "http.Transport without DialContext"},
		{"relay/a.go", "var c web.Client", "http.Client without Transport"},
		{"test/mesh/a_test.go", "_ = blob.NewBucket", "blob.NewBucket"},
		{"test/mesh/a_test.go", "starling.New()", "starling.New without egress.Allow"},
		{"api/a_test.go", "starling.New()", "starling.New without egress.Allow"},
	} {
		expect(t, check(c.file, c.body, nil), c.file+":f "+c.want)
	}
	permitted := map[string]string{"relay/a.go:f net.Dial": "a reason"}
	expect(t, check("relay/a.go", "", permitted), "relay/a.go:f net.Dial: no such use")
	report(t, check("relay/a.go", "net.Dial(); _ = web.Client{Transport: t}; var c *web.Client", permitted))
	report(t, check("relay/a_test.go", "net.Dial()", nil))
	report(t, check("cmd/c/a.go", "net.Dial(); starling.New()", nil))
}

// checkEgress checks the engine and the simulations, and that other tests build no unconfined node.
func checkEgress(tree fs.FS, permitted map[string]string) (found []string) {
	seen := map[string]bool{}
	err := fs.WalkDir(tree, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		hidden := strings.HasPrefix(d.Name(), ".") && name != "."
		noSource := hidden || slices.Contains([]string{"bin", "testdata", "node_modules"}, d.Name())
		if d.IsDir() && (noSource || slices.Contains(realNetwork, name)) {
			return fs.SkipDir
		}
		if d.IsDir() || path.Ext(name) != ".go" {
			return nil
		}
		uses, err := egressIn(tree, name)
		for _, use := range uses {
			seen[use] = true
			if permitted[use] == "" {
				found = append(found, use+": a simulated node could leave the machine; take the client or dialer from starling.Env, or see outboundUses")
			}
		}
		return err
	})
	if err != nil {
		found = append(found, err.Error())
	}
	for use := range permitted {
		if !seen[use] {
			found = append(found, use+": no such use; remove it from outboundUses")
		}
	}
	slices.Sort(found)
	return found
}

// egressIn returns a file's uses of the machine's network, in the form of outboundUses.
func egressIn(tree fs.FS, file string) (uses []string, err error) {
	src, err := fs.ReadFile(tree, file)
	if err != nil {
		return nil, err
	}
	f, err := parser.ParseFile(token.NewFileSet(), file, src, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	names := imported(importNames(f))
	names["quic"] = names["quic-go"]
	unitTest := strings.HasSuffix(file, "_test.go") && !strings.HasPrefix(file, "test/")
	for _, d := range f.Decls {
		where := file + ":"
		if fn, ok := d.(*ast.FuncDecl); ok {
			where += funcName(fn)
		}
		mentioned := map[string]bool{}
		for n := range ast.Preorder(d) {
			pkg, name := names.of(n)
			mentioned[pkg+"."+name] = true
			if use := names.egress(n); use != "" && !unitTest {
				uses = append(uses, where+" "+use)
			}
		}
		if mentioned[module+".New"] && !mentioned[module+"/internal/testkit/egress.Allow"] {
			uses = append(uses, where+" starling.New without egress.Allow")
		}
	}
	return uses, nil
}

// imported maps the names that a file knows packages by to their paths.
type imported map[string]string

// of returns the import path and the name in a qualified identifier, or empty strings.
func (i imported) of(n ast.Node) (pkg, name string) {
	if s, ok := n.(*ast.SelectorExpr); ok {
		if x, ok := s.X.(*ast.Ident); ok {
			return i[x.Name], s.Sel.Name
		}
	}
	return "", ""
}

// egress describes how n uses the machine's network, or returns "".
func (i imported) egress(n ast.Node) string {
	if pkg, name := i.of(n); outbound[pkg] != nil && outbound[pkg].MatchString(name) {
		return path.Base(pkg) + "." + name
	}
	typ, fields := newValue(n)
	pkg, name := i.of(typ)
	if field := dialerField[pkg+"."+name]; field != "" && !slices.Contains(fields, field) {
		return fmt.Sprintf("%s.%s without %s", path.Base(pkg), name, field)
	}
	return ""
}

// newValue returns the type of the value that n creates, or nil, and the fields that n sets.
func newValue(n ast.Node) (typ ast.Expr, fields []string) {
	switch n := n.(type) {
	case *ast.CompositeLit:
		for _, e := range n.Elts {
			if pair, ok := e.(*ast.KeyValueExpr); ok {
				fields = append(fields, fmt.Sprint(pair.Key))
			}
		}
		return n.Type, fields
	case *ast.ValueSpec:
		if len(n.Values) == 0 {
			return n.Type, nil
		}
	case *ast.CallExpr:
		if fn, ok := n.Fun.(*ast.Ident); ok && fn.Name == "new" {
			return n.Args[0], nil
		}
	}
	return nil, nil
}
