package webcert

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/caddyserver/certmagic"

	"github.com/starling-im/starling/directory"
)

const (
	day         = 24 * time.Hour
	accountFile = "acme/ca.test-dir/users/default/default.key"
)

var chat = subject{name: "chat.test", authority: "https://ca.test/dir"}

// selfSigned returns a certificate for 90 days.
func selfSigned(names ...string) issued {
	public, key, _ := ed25519.GenerateKey(nil)
	template := &x509.Certificate{DNSNames: names, NotBefore: time.Now(), NotAfter: time.Now().Add(90 * day)}
	der, _ := x509.CreateCertificate(rand.Reader, template, template, public, key)
	keyPEM, _ := certmagic.PEMEncodePrivateKey(key)
	return issued{string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})), string(keyPEM), "{}"}
}

// fixture is an authority, and a repository for the renewers of several nodes.
type fixture struct {
	t       *testing.T
	repo    *folderRepository
	orders  atomic.Int64
	failing atomic.Bool
	revoked atomic.Pointer[x509.Certificate]
	secret  atomic.Pointer[directory.SecretState]
	changed atomic.Value // a chan struct{}
}

func withFixture(t *testing.T, test func(*fixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{t: t}
		f.changed.Store(make(chan struct{}))
		f.secret.Store(&directory.SecretState{Current: directory.InitialSecret})
		f.repo = &folderRepository{dir: t.TempDir(), onChange: func() { close(f.changed.Swap(make(chan struct{})).(chan struct{})) }}
		test(f)
	})
}

func (f *fixture) issue(context.Context) (issued, error) {
	f.orders.Add(1)
	time.Sleep(time.Second)
	if f.failing.Load() {
		return issued{}, errors.New("connection refused")
	}
	return selfSigned(chat.name), nil
}

func (f *fixture) advice(_ context.Context, c *tls.Certificate) time.Time {
	if c.Leaf.Equal(f.revoked.Load()) {
		return time.Now()
	}
	return time.Time{}
}

func (f *fixture) renewer(ctx context.Context, node string) *renewer {
	return &renewer{
		storage: &storage{life: ctx, repo: f.repo, self: holder{node, rand.Text(), chat.name}, gone: func(string) bool { return false }},
		folder:  chat.folder(), authority: f, log: slog.New(slog.DiscardHandler),
		secret:  func() directory.SecretState { return *f.secret.Load() },
		changed: func() <-chan struct{} { return f.changed.Load().(chan struct{}) },
	}
}

func (f *fixture) start(earlier document, nodes ...string) (stop func()) {
	ctx, stop := context.WithCancel(f.t.Context())
	for _, node := range nodes {
		r := f.renewer(ctx, node)
		r.earlier = earlier
		go r.run(ctx)
	}
	synctest.Wait()
	return stop
}

func (f *fixture) expectOrders(when string, within time.Duration, want int64) {
	f.t.Helper()
	time.Sleep(within)
	if got := f.orders.Swap(0); got != want {
		f.t.Errorf("%s: %d orders, want %d", when, got, want)
	}
}

func TestOneOrderServesAllNodes(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.start(document{}, "a", "b", "c")
		f.expectOrders("at the start", 59*day, 1)
		f.expectOrders("with a third of the lifetime left", 2*day, 1)
		f.revoked.Store(f.repo.get().certificate(chat.folder()).Leaf)
		f.expectOrders("on the authority's advice", day, 1)
	})
}

func TestFailedOrdersShareOneBackoff(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.failing.Store(true)
		f.start(document{}, "a", "b", "c")
		f.expectOrders("at first", 12*time.Minute, 5)
		f.expectOrders("later", 10*time.Hour, 9)
		f.failing.Store(false)
		f.expectOrders("after the repair", day, 1)
	})
}

// distantRepository loses every race for a lock.
type distantRepository struct{ repository }

func (r distantRepository) update(ctx context.Context, change func(*document) error) error {
	time.Sleep(100 * time.Millisecond)
	return r.repository.update(ctx, change)
}

func TestNodesWithoutEgressYield(t *testing.T) {
	withFixture(t, func(f *fixture) {
		ctx, unreachable := f.t.Context(), &fixture{}
		unreachable.failing.Store(true)
		a, b, c := f.renewer(ctx, "a"), f.renewer(ctx, "b"), f.renewer(ctx, "c")
		a.authority, b.authority, c.repo = unreachable, unreachable, distantRepository{f.repo}
		f.failing.Store(true)
		for _, r := range []*renewer{a, b, c} {
			go r.run(ctx)
		}
		f.expectOrders("after two nodes have failed", time.Minute, 1)
		f.failing.Store(false)
		f.expectOrders("after all have failed", day, 1)
	})
}

func TestRehearsalOrdersNothing(t *testing.T) {
	withFixture(t, func(f *fixture) {
		end := time.Now().Add(day)
		r := f.renewer(f.t.Context(), "a")
		r.rehearsal = func() bool { return time.Now().Before(end) }
		go r.run(f.t.Context())
		f.expectOrders("during the rehearsal", day-time.Second, 0)
		f.expectOrders("after the rehearsal", 2*time.Minute, 1)
	})
}

func TestRenewalsReachTheFolder(t *testing.T) {
	withFixture(t, func(f *fixture) {
		dir := f.t.TempDir()
		go f.renewer(f.t.Context(), "a").writeThrough(f.t.Context(), &folderRepository{dir: dir, onChange: func() {}})
		f.start(document{}, "b")
		f.expectOrders("with one renewal", 61*day, 2)
		onDisk := &folderRepository{dir: dir}
		if err := onDisk.load(); err != nil || !maps.Equal(onDisk.get().Files, f.repo.get().Files) {
			f.t.Errorf("the folder lacks the renewed certificate: %v", err)
		}
	})
}

func TestNodeOrdersAloneWithoutTheStore(t *testing.T) {
	withFixture(t, func(f *fixture) {
		own, r := &fixture{t: f.t}, f.renewer(f.t.Context(), "a")
		r.repo = &folderRepository{dir: f.t.TempDir(), onChange: func() {}}
		r.authority, r.notBefore = own, fallbackTime(f.repo, r.folder)
		go r.run(f.t.Context())
		f.failing.Store(true)
		cutOff := f.start(document{}, "a")
		own.expectOrders("while the cluster's orders fail", day, 0)
		f.failing.Store(false)
		own.expectOrders("after one has succeeded", day, 0)
		cutOff()
		own.expectOrders("while the cluster has time to renew", 73*day, 0)
		own.expectOrders("with a sixth of the lifetime left", 2*day, 1)
		own.expectOrders("with its own certificate", 10*day, 0)
	})
}

func TestUnusedKeysAreDropped(t *testing.T) {
	withFixture(t, func(f *fixture) {
		files := selfSigned(chat.name, "b.test")
		switched := shared{Address: "chat.test:443", Publisher: "a", Authority: chat.authority, Chain: files.chain, Key: files.key}
		f.repo.current.Shared = switched
		f.start(document{}, "a")
		f.expectOrders("after a switch to ACME", time.Minute, 1)
		d := f.repo.get().editable()
		if d.Shared.Key != "" {
			f.t.Error("the key of web.cert stays")
		}
		d.Shared, d.Orders[subject{name: "b.test", authority: chat.authority}.folder()] = switched, order{Failures: 1}
		if d.dropReplacedFiles(); d.Shared.Key == "" {
			f.t.Error("a name lost its only certificate")
		}
		if kept := d.editable(); kept.withdraw("a", []string{chat.name}) != nil || len(kept.Files) == 0 {
			f.t.Error("the publisher lost the certificate of its own name")
		}
		if d.withdraw("b", nil) == nil {
			f.t.Error("another node withdrew the settings")
		}
		if err := d.withdraw("a", nil); err != nil || len(d.Files)+len(d.Shared.subjects()) > 0 {
			f.t.Errorf("keys or orders outlive the withdrawal: %v", err)
		}
	})
}

func TestLockOfStoppedNodeEnds(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.start(document{}, "a")()
		f.start(document{}, "a")()
		f.expectOrders("a restarted node does not wait for itself", 0, 2)
		f.start(document{}, "b")
		f.expectOrders("during the lease", leaseLife-time.Second, 0)
		f.expectOrders("after it", time.Minute, 1)
	})
}

func TestEarlierCertificateLastsUntilRotation(t *testing.T) {
	withFixture(t, func(f *fixture) {
		const files = "certificates/ca.test-dir/chat.test/chat.test"
		own := selfSigned(chat.name)
		earlier := document{Files: map[string]string{files + ".crt": own.chain, files + ".key": own.key, accountFile: "account"}}
		f.start(earlier, "a")
		f.start(document{}, "b")
		f.expectOrders("after an upgrade", day, 0)
		onDisk := &folderRepository{dir: f.repo.dir}
		if err := onDisk.load(); err != nil || len(onDisk.get().Files) != len(earlier.Files) {
			f.t.Errorf("imported %d files, want %d: %v", len(onDisk.get().Files), len(earlier.Files), err)
		}
		f.secret.Store(&directory.SecretState{Version: 2, Current: "new"})
		f.expectOrders("after a rotation", day, 1)
		f.secret.Store(&directory.SecretState{Current: directory.InitialSecret})
		f.start(earlier, "c")
		f.expectOrders("with a node that missed it", day, 0)
		d := f.repo.get().editable()
		if d.Files[accountFile] != "" || d.Files[files+".key"] == own.key {
			f.t.Error("the account or the key outlived the rotation")
		}
		if d.prune(time.Now().Add(100 * day)); len(d.Files)+len(d.Orders) > 0 {
			f.t.Error("an expired certificate stays")
		}
	})
}

func TestNewNameUsesEarlierAccount(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.start(document{Files: map[string]string{accountFile: "account"}}, "a")
		if f.repo.get().Files[accountFile] == "" {
			f.t.Error("the order began without the node's account")
		}
		f.expectOrders("at the start", time.Minute, 1)
	})
}

func TestHandshakesShareReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var reads atomic.Int64
		var handshakes sync.WaitGroup
		r := make(refresher)
		go r.run(t.Context(), func(context.Context) error { reads.Add(1); return nil })
		for range 1000 {
			time.Sleep(refreshInterval / 100)
			handshakes.Go(func() {
				before := reads.Load()
				if r.await(t.Context()); reads.Load() == before {
					t.Error("a handshake continued without a read")
				}
			})
		}
		handshakes.Wait()
		if time.Sleep(time.Hour); reads.Load() > 11 {
			t.Errorf("%d reads in 10 intervals", reads.Load())
		}
	})
}

func TestSubjects(t *testing.T) {
	inherited := shared{Address: "chat.test:443", Authority: chat.authority}
	own := selfSigned("a.test")
	for name, c := range map[string]struct {
		cfg       Config
		inherited shared
		files     *tls.Certificate
		want      []subject
	}{
		"without ACME": {cfg: Config{PublicAddress: "a.test:443"}},
		"inherited":    {Config{PublicAddress: "A.test:443"}, inherited, nil, []subject{chat, {"a.test", chat.authority, ""}}},
		"IP address":   {Config{PublicAddress: "10.0.0.1:443"}, inherited, nil, []subject{chat}},
		"own files":    {Config{PublicAddress: "a.test:443"}, inherited, parsePair(own.chain, own.key), []subject{chat}},
		"own settings": {Config{ACMENames: []string{"a.test", "chat.test"}, ACMEAuthority: "other"}, inherited, nil, []subject{chat, {"a.test", "other", ""}}},
	} {
		if got := c.cfg.subjects(c.inherited, c.files); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
