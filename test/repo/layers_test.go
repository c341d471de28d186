package repo_test

import (
	"path"
	"slices"
	"strings"
)

// The layers, from the bottom. A package imports only packages of lower layers, except that the
// packages in each of peerFolders may import each other. To reach any other package, the caller
// declares a function or a small interface, and the root package connects them.
const (
	layerPure      = iota // functions of their arguments: see impure
	layerFormat           // formats and small helpers
	layerAdmin            // declarations of public operations
	layerPeerOp           // declarations of operations between nodes
	layerContract         // shared by several components
	layerComponent        // the parts that a node is built from
	layerCore             // the first of len(coreOrder) layers
	layerFeature   = layerCore + len(coreOrder)
	layerOps       = layerFeature + 1
	layerGateway   = layerOps + 1
	layerRoot      = layerGateway + 1
	layerProgram   = layerRoot + 1 // commands, and tests of the whole
)

// coreOrder lists the packages in internal/core. Each may import only those before it.
var coreOrder = [...]string{"tracing", "keyring", "cluster", "space", "sitegate", "peer", "query", "replica", "index", "router", "consumers", "upstream", "dirsync", "revocations", "access", "audit", "appstore", "streams"}

// belowAll is the pure package that the other pure packages may import, because refusals give advice.
const belowAll = "internal/shellcmd"

// peerFolders hold the packages that may import others of their own folder and layer.
var peerFolders = []string{"internal/feature", "internal/ops", "internal/gateway"}

// folderLayers gives a layer to every package directly in these folders.
var folderLayers = map[string]int{
	"internal/feature": layerFeature,
	"internal/ops":     layerOps,
	"internal/gateway": layerGateway,
	"test":             layerProgram,
	"examples":         layerProgram,
	"sdk/conformance":  layerProgram,
}

// layers places all other packages, and the exceptions to folderLayers. A subpackage that is listed
// here does not depend on a running node, so lower layers and the command line can use it.
var layers = map[int][]string{
	layerPure: {
		"directory", "geo", "room",
		"internal/invariants", "internal/shellcmd",
		"internal/feature/knowledge/textindex", "internal/ops/predict/forecast",
	},
	layerFormat: {
		"blob", "identity", "wire",
		"internal/core/access/accessend", "internal/atomicfile", "internal/backoff", "internal/configerr", "internal/picture", "internal/connlimit/realip",
		"internal/sendq", "internal/tasks/procs", "internal/textfile", "internal/times", "internal/webhooksig",
		"internal/feature/function/cron", "internal/feature/profile/mention", "internal/feature/usage/guestid", "internal/feature/filter/wordfilter",
		"internal/feature/call/voicelink", "internal/feature/webhook/slacktext",
		"internal/core/residency",
		"internal/core/dirsync/delta", "internal/core/space/budget", "internal/gateway/adminsocket", "internal/gateway/apiv1",
		"examples/functions", // the templates of "functions init"
	},
	layerAdmin:  {"api/admin", "api/v1"},
	layerPeerOp: {"internal/peerop", "internal/feature/usage/usagereport"},
	layerContract: {
		"grant", "internal/retry/addrrace", "internal/core/outgoing",
		"internal/core/sendcheck",
		"internal/connlimit", "internal/failures", "internal/httpproxy", "internal/metric", "internal/retry", "internal/revokecheck", "internal/tasks",
		"internal/core/clock", "internal/core/origin", "internal/core/revocations/entry", "internal/tasks/keyed", "internal/testkit/egress",
		"internal/core/consumers/consumer", "internal/feature/bot/llm", "internal/feature/function/jsbundle",
		"internal/feature/knowledge/record", "internal/feature/retention/erasurelog", "internal/feature/rooms/spelling",
		"internal/feature/knowledge/doctext", "internal/feature/search/fulltext", "internal/feature/usage/pricing", "internal/ops/opstool", "internal/ops/recovery/appmerge",
	},
	layerComponent: {
		"api", "backup", "client", "consensus", "edge", "files", "function", "hook", "keyset", "mesh", "pending", "relay",
		"seal", "web",
		"internal/core/pressure", "internal/wanem",
		"internal/feature/bot/toolset", "internal/feature/function/journal", "internal/feature/function/sandbox",
		"internal/feature/push/provider", "internal/feature/retention/erase",
	},
	layerFeature: {"chatai", "internal/testkit/testhook"}, // chatai is an SDK on top of client
	layerRoot:    {"."},
	layerProgram: {"cmd/edge-node", "deploy/canary", "internal/testkit/mutants", "sdk/wiregen"},
}

// listedLayer looks a folder up in layers.
func listedLayer(dir string) (int, bool) {
	for layer, dirs := range layers {
		if slices.Contains(dirs, dir) {
			return layer, true
		}
	}
	return 0, false
}

// onlyImports restricts a package to these packages of the module, whatever else is below it.
var onlyImports = map[string][]string{
	"internal/core/consumers/consumer": {"room", "internal/backoff", "internal/invariants", "internal/times"},
	"api/admin":                        {"wire", "room", "geo", "directory"},
}

// clusterHarness is the code that the tests in clusterTests share. The rules for those tests apply to it.
const (
	clusterHarness = "internal/testkit/simcluster"
	clusterTests   = "test/mesh"
)

// testOnly are the simulators, the history checker and the source of seeds. Only tests import them.
var testOnly = map[string]bool{
	clusterHarness:                       true,
	"internal/feature/bot/llm/llmtest":   true,
	"internal/feature/call/calltest":     true,
	"internal/testkit/oracle":            true,
	"internal/feature/push/pushtest":     true,
	"internal/testkit/simdisk":           true,
	"internal/feature/search/searchtest": true,
	"internal/testkit/simnet":            true,
	"internal/testkit/testseed":          true,
}

// layerOf returns the layer of the package in a folder, and whether it has one.
func layerOf(dir string) (int, bool) {
	dir = owner(dir)
	if layer, ok := listedLayer(dir); ok {
		return layer, true
	}
	if name, ok := strings.CutPrefix(dir, "internal/core/"); ok {
		i := slices.Index(coreOrder[:], name)
		return layerCore + i, i >= 0
	}
	layer, ok := folderLayers[path.Dir(dir)]
	return layer, ok
}

// owner returns the package that a folder is part of. A package's internal folder, and any
// folder below a package of coreOrder or folderLayers, shares that package's layer and rules.
// The exception is a folder in internal that is listed in layers or testOnly.
func owner(dir string) string {
	if i := strings.Index(dir, "/internal/"); i > 0 {
		dir = dir[:i]
	}
	for d := dir; d != "."; d = path.Dir(d) {
		if _, ok := listedLayer(d); (ok || testOnly[d]) && strings.HasPrefix(d, "internal/") {
			return d
		}
		if _, ok := folderLayers[path.Dir(d)]; ok || path.Dir(d) == "internal/core" {
			return d
		}
	}
	return dir
}

// impure are the standard packages that layerPure must not import: its packages use no
// clock, randomness, locks or I/O.
var impure = []string{
	"context", "crypto/rand", "log", "log/slog", "math/rand", "math/rand/v2", "net", "net/http",
	"os", "os/exec", "runtime", "sync", "sync/atomic", "syscall", "unsafe",
}

// pureEnough lists the exceptions to impure, each with its reason.
var pureEnough = map[string]map[string]string{
	"geo": {"sync": "its embedded table is parsed once, at first use"},
}

// importers lists the packages that may import each third-party module, as patterns of
// path.Match. One package is the rule, so that a library can be replaced in one place. Each
// further one is an exception, with its reason in a comment.
var importers = map[string][]string{
	"connectrpc.com/grpchealth":              {"api"},
	"connectrpc.com/grpcreflect":             {"api"},
	"filippo.io/age":                         {"backup"},
	"github.com/minio/minio-go/v7":           {"blob"},
	"charm.land/bubbles/v2":                  {"cmd/edge-node"},
	"charm.land/bubbletea/v2":                {"cmd/edge-node"},
	"charm.land/lipgloss/v2":                 {"cmd/edge-node"},
	"github.com/KimMachineGun/automemlimit":  {"cmd/edge-node"},
	"github.com/coreos/go-systemd/v22":       {"cmd/edge-node"},
	"github.com/go-viper/mapstructure/v2":    {"cmd/edge-node"},
	"github.com/knadh/koanf":                 {"cmd/edge-node"},
	"github.com/kyokomi/emoji/v2":            {"internal/feature/webhook/slacktext"},
	"github.com/schollz/progressbar/v3":      {"cmd/edge-node"},
	"github.com/spf13/cobra":                 {"cmd/edge-node"},
	"github.com/spf13/pflag":                 {"cmd/edge-node"},
	"go.yaml.in/yaml/v3":                     {"cmd/edge-node"},
	"golang.org/x/crypto/x509roots/fallback": {"cmd/edge-node"},
	"golang.org/x/term":                      {"cmd/edge-node"},
	"github.com/hashicorp/go-hclog":          {"consensus"}, // raft logs through it
	"github.com/hashicorp/raft":              {"consensus"},
	"github.com/quic-go/webtransport-go":     {"edge"},
	"github.com/gabriel-vasile/mimetype":     {"files"},
	"github.com/hashicorp/serf":              {"geo"}, // coordinates; pure but for its lock
	"code.dny.dev/ssrf":                      {"hook"},
	"github.com/pion/stun/v4":                {"internal/feature/call"},
	"github.com/pion/logging":                {"internal/feature/call"},
	"github.com/pion/ice/v4":                 {"internal/feature/call"},
	"github.com/pion/interceptor":            {"internal/feature/call"},
	"github.com/pion/transport/v5":           {"internal/feature/call"},
	"github.com/evanw/esbuild":               {"internal/feature/function/jsbundle"},
	"github.com/tetratelabs/wazero":          {"internal/feature/function/sandbox"},
	"github.com/nlnwa/whatwg-url":            {"internal/feature/function/sandbox"},
	"github.com/ledongthuc/pdf":              {"internal/feature/knowledge/doctext"},
	"github.com/coreos/go-oidc/v3":           {"internal/feature/sso"},
	"golang.org/x/oauth2":                    {"internal/feature/sso", "internal/feature/email"},
	"github.com/wneessen/go-mail":            {"internal/feature/email"},
	"github.com/prometheus/client_model":     {"internal/metric"},
	"github.com/caddyserver/certmagic":       {"internal/ops/webcert"},
	"go.uber.org/zap":                        {"internal/ops/webcert"}, // certmagic logs through it
	"github.com/pires/go-proxyproto":         {"internal/connlimit/realip"},
	"golang.org/x/tools":                     {"internal/testkit/mutants"},
	"github.com/MicahParks/jwkset":           {"keyset"},
	"github.com/hashicorp/memberlist":        {"mesh"},
	"golang.org/x/crypto":                    {"seal"},
	"github.com/planetscale/vtprotobuf":      {"wire"},

	// calltest is the other end of a call, for tests
	"github.com/pion/turn/v5":   {"internal/feature/call", "internal/feature/call/calltest"},
	"github.com/pion/webrtc/v4": {"internal/feature/call", "internal/feature/call/calltest"},
	"github.com/pion/sdp/v3":    {"internal/feature/call", "internal/feature/call/calltest"},
	"github.com/pion/rtp":       {"internal/feature/call", "internal/feature/call/calltest"},
	"github.com/pion/rtcp":      {"internal/feature/call", "internal/feature/call/calltest"},

	// node links, client listeners and the client each own their side of a connection; a benchmark sets Config.Dial
	"github.com/quic-go/quic-go": {"mesh", "edge", "client", "test/sdkclients"},
	// the same, over TCP; the proxy that injects faults
	"github.com/gobwas/ws": {"edge", "client", "sdk/conformance/driver"},
	// images for the console; text for terminals
	"github.com/skip2/go-qrcode": {"api", "cmd/edge-node"},
	// simdisk implements its file system
	"github.com/cockroachdb/pebble/v2": {"consensus", "internal/testkit/simdisk"},
	// frames, snapshots, archives, the JavaScript engine
	"github.com/klauspost/compress": {"wire", "consensus", "backup", "internal/feature/function/sandbox"},
	// the schemas; timestamp types; OTLP encoding; the generator reads descriptors
	"google.golang.org/protobuf": {"wire", "internal/gateway/apiv1", "api", "cmd/edge-node", "sdk/wiregen"},

	"connectrpc.com/connect": {"api/v1", "api"},
	// users' tokens; providers' tokens; the example mints tokens as an app would
	"github.com/golang-jwt/jwt/v5": {"edge", "internal/feature/push/provider", "examples/tokens"},
	// its client and its server
	"github.com/modelcontextprotocol/go-sdk": {"internal/feature/bot/toolset", "internal/gateway/mcpserver"},
	// NFC names; accent folding; imported names; search terms; character sets; collation
	"golang.org/x/text": {"room", "internal/feature/filter/wordfilter", "internal/feature/tenant", "internal/feature/bot", "cmd/edge-node", "internal/feature/knowledge/textindex", "internal/feature/knowledge/doctext", "internal/feature/function/sandbox"},
	// thumbnails; avatars, also in the SDK
	"golang.org/x/image": {"files", "internal/picture"},
	// concurrency helpers
	"golang.org/x/sync": {"files", "blob", "internal/core/router", "internal/feature/attachment", "internal/feature/conversations", "internal/feature/e2ee", "internal/feature/e2eebackup", "internal/feature/incoming", "internal/feature/missed", "internal/feature/offline", "internal/feature/profile", "internal/feature/push",
		"internal/feature/retention"},
	// quic-go reads sockets through it; Punycode and top-level domains; validation of OTLP headers; HTML parsing
	"golang.org/x/net": {"mesh", "internal/feature/email", "internal/feature/filter/wordfilter", "hook", "internal/feature/tenant", "cmd/edge-node", "internal/feature/knowledge/doctext", "internal/feature/linkpreview", "internal/ops/webcert"},
	// each has its own rate limits
	"golang.org/x/time": {"mesh", "relay", "edge", "internal/*/*"},
	// the latter serves /metrics
	"github.com/prometheus/client_golang": {"internal/metric", "internal/ops/status"},
}

// standardWebhooks verifies webhook signatures as receivers do.
const standardWebhooks = "github.com/standard-webhooks/standard-webhooks/libraries"

// testImports lists what a package's tests may import beyond what the package may: packages
// of the same or a higher layer, and third-party packages. "*" stands for every package.
var testImports = map[string][]string{
	"*": {"go.uber.org/goleak", "golang.org/x/tools/txtar"},
	// The guards type-check uses of the released API.
	"test/compat": {"github.com/johannesboyne/gofakes3", "github.com/quic-go/quic-go", "golang.org/x/tools"},
	// The tests dial nodes, read their metrics, call the API, verify webhooks and search backups.
	clusterTests: {"github.com/prometheus/client_model", "github.com/pion/turn/v5", "github.com/klauspost/compress", "github.com/gobwas/ws", "github.com/quic-go/quic-go", "github.com/quic-go/webtransport-go", "google.golang.org/protobuf", "connectrpc.com/connect", standardWebhooks, "github.com/modelcontextprotocol/go-sdk"},
	// Two thousand clients over a few sockets, web pages, and an ACME server with its own DNS.
	"cmd/edge-node":                {"github.com/quic-go/quic-go", "github.com/quic-go/webtransport-go", "github.com/letsencrypt/pebble/v2", "github.com/letsencrypt/challtestsrv", standardWebhooks, "github.com/johannesboyne/gofakes3", "github.com/minio/minio-go/v7", "github.com/makiuchi-d/gozxing"},
	"internal/webhooksig":          {standardWebhooks},
	"internal/feature/bot/toolset": {standardWebhooks},
	// An in-memory file system for a real store.
	"internal/core/consumers": {"github.com/cockroachdb/pebble/v2"},
	"internal/feature/search": {"github.com/cockroachdb/pebble/v2"},
	// The reference encoder for the SDKs' test vectors.
	"sdk/conformance/vectors": {"google.golang.org/protobuf"},
	// An S3 server.
	"backup": {"github.com/johannesboyne/gofakes3"},
	"blob":   {"github.com/johannesboyne/gofakes3"},
	// An independent linearizability checker.
	"internal/testkit/oracle": {"github.com/anishathalye/porcupine"},
	// The conformance tests for net.Conn, and the QUIC stack whose timers must not stop virtual time.
	"internal/testkit/simnet": {"golang.org/x/net/nettest", "github.com/quic-go/quic-go"},
}
