package appstore

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/starling-im/starling/wire"
)

// memoryStore holds one value, as it is committed and as this node has it.
type memoryStore struct {
	committed, local storedValue
	unannounced      bool
	syncs            int
}

type storedValue struct {
	Info
	text string
}

func (m *memoryStore) commit(text string) {
	m.committed = storedValue{Info{SHA256: hashOf([]byte(text)), Revision: m.committed.Revision + 1}, text}
}

func (m *memoryStore) Stat(app, name string) (Info, error) {
	if m.local.Revision == 0 {
		return Info{}, notFound(app, name)
	}
	return m.local.Info, nil
}

func (m *memoryStore) Get(app, name string) ([]byte, Info, error) {
	info, err := m.Stat(app, name)
	return []byte(m.local.text), info, err
}

func (m *memoryStore) Current(string) bool { return m.unannounced || m.local == m.committed }

func (m *memoryStore) Sync(context.Context, string) error {
	if m.syncs++; !m.unannounced {
		m.local = m.committed
	}
	return nil
}

func (m *memoryStore) PutIf(_ context.Context, _, _ string, value []byte, revision uint64) (Info, error) {
	if revision != m.committed.Revision {
		return Info{}, wire.Errorf(wire.CodeConflict, "another write came first")
	}
	m.commit(string(value))
	return m.committed.Info, nil
}

func (m *memoryStore) Announce(context.Context, string) error {
	m.unannounced = false
	return nil
}

func (m *memoryStore) AwaitFirstValue(ctx context.Context, app string) error {
	return m.Announce(ctx, app)
}

// wordList returns a Document that stores a list of words, and views them as one string.
func wordList(m *memoryStore) *Document[[]string, string] {
	return &Document[[]string, string]{store: m, cfg: DocumentConfig[[]string, string]{
		Decode: func(_ string, value []byte) (words []string, err error) {
			err = json.Unmarshal(value, &words)
			return words, err
		},
		View: func(_ string, words []string) string { return strings.Join(words, "") },
	}}
}

func TestDocumentFollowsStore(t *testing.T) {
	m := new(memoryStore)
	d := wordList(m)
	var changes []string
	d.cfg.OnChange = func(_, previous, current string) { changes = append(changes, previous+">"+current) }
	for _, c := range []struct {
		name   string
		change func()
		view   string
		syncs  int
		fails  bool
	}{
		{"first value", func() { m.commit(`["a"]`) }, "a", 1, false},
		{"already downloaded", func() { m.commit(`["b"]`); m.local = m.committed }, "b", 0, false},
		{"same value again", func() { m.commit(`["b"]`) }, "b", 1, false},
		{"unreadable", func() { m.commit(`{`) }, "b", 1, true},
		{"deleted", func() { m.committed = storedValue{} }, "", 1, false},
	} {
		m.syncs = 0
		if c.change(); d.Current("demo") {
			t.Errorf("%s: the view is current before it is loaded", c.name)
		}
		err := d.Ready(t.Context(), "demo")
		if (err != nil) != c.fails || d.Current("demo") == c.fails || m.syncs != c.syncs {
			t.Errorf("%s: Ready = %v after %d syncs, and Current = %v", c.name, err, m.syncs, d.Current("demo"))
		}
		if got, ok := d.Get("demo"); got != c.view || ok != (c.view != "") {
			t.Errorf("%s: Get = %q, %v; want %q", c.name, got, ok, c.view)
		}
	}
	if want := []string{">a", "a>b", "b>"}; !slices.Equal(changes, want) {
		t.Errorf("changes = %q, want %q", changes, want)
	}
}

func TestAwaitUpdateWaitsForAnnouncement(t *testing.T) {
	m := &memoryStore{unannounced: true}
	m.commit(`["a"]`)
	d := wordList(m)
	err := d.AwaitUpdate(t.Context(), "demo")
	if got, _ := d.Get("demo"); err != nil || got != "a" {
		t.Errorf("got %q, %v; want the first value", got, err)
	}
}

func TestDocumentUpdate(t *testing.T) {
	for _, c := range []struct {
		name, before, after string
		unannounced, fails  bool
		conflicts, calls    int
		refusal             error
	}{
		{name: "first value", after: `["x"]`, calls: 1},
		{name: "conflicts", conflicts: 2, after: `["2","x"]`, calls: 3},
		{name: "endless conflicts", conflicts: 100, after: `["16"]`, calls: 16, fails: true},
		{name: "unannounced", before: `["a"]`, unannounced: true, after: `["a","x"]`, calls: 2},
		{name: "unreadable", before: `{`, after: `{`, fails: true},
		{name: "refused", before: `["a"]`, refusal: wire.Errorf(wire.CodeConflict, "refused"), after: `["a"]`, calls: 1, fails: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			m, calls := &memoryStore{unannounced: c.unannounced}, 0
			if c.before != "" {
				m.commit(c.before)
			}
			err := wordList(m).Update(t.Context(), "demo", func(words *[]string) error {
				if calls++; calls <= c.conflicts {
					m.commit(fmt.Sprintf(`["%d"]`, calls))
				}
				*words = append(*words, "x")
				return c.refusal
			})
			if (err != nil) != c.fails || calls != c.calls || m.committed.text != c.after {
				t.Errorf("%s: stored %s after %d calls, with error %v; want %s after %d", c.name, m.committed.text, calls, err, c.after, c.calls)
			}
		})
	}
}
