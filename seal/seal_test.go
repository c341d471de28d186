package seal_test

import (
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/seal"
	"github.com/starling-im/starling/wire"
)

var (
	start = time.Date(2026, 1, 31, 12, 0, 0, 0, time.UTC)
	lobby = room.ID{App: "demo", Room: "lobby"}
)

// ring parses the lines of a key file.
func ring(t *testing.T, lines ...string) *seal.Ring {
	t.Helper()
	r, err := seal.Parse(strings.Join(lines, "\n"))
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func hello() room.Command {
	return room.Command{ID: lobby, User: "alice", ClientMsgID: "1", Kind: room.Message, Content: "hello"}
}

// sealed returns the hello command, encrypted by r at the given time.
func sealed(r *seal.Ring, at time.Time) room.Command {
	c := hello()
	r.Seal(&c, at)
	return c
}

// A text decrypts only with its own key and in its own room.
func TestOpen(t *testing.T) {
	first, second, others := seal.NewKey("demo", start), seal.NewKey("demo", start.Add(time.Hour)), seal.NewKey("other", start)
	r := ring(t, "# keys", "", first, second, others)
	if c := sealed(r, start.Add(-1)); c.Content != "hello" {
		t.Errorf("before the time of the first key the content is %q", c.Content)
	}
	text := sealed(r, start).Content
	if !room.Sealed(text) || strings.Contains(text, "hello") || text == sealed(r, start).Content {
		t.Errorf("the encrypted text is %q", text)
	}
	exported, err := r.Export(lobby, text)
	if err != nil {
		t.Fatal(err)
	}
	changed := []byte(text)
	changed[len(changed)-1] ^= 1
	for name, c := range map[string]struct {
		ring *seal.Ring
		id   room.ID
		text string
		code string
	}{
		"its key":          {r, lobby, text, ""},
		"only its key":     {ring(t, first), lobby, text, ""},
		"plain":            {nil, lobby, "hello", ""},
		"of a backup":      {nil, lobby, exported, ""},
		"another key":      {ring(t, second), lobby, text, wire.CodeKeyMissing},
		"no key":           {nil, lobby, text, wire.CodeKeyMissing},
		"another app":      {r, room.ID{App: "other", Room: "lobby"}, text, wire.CodeKeyMissing},
		"another room":     {r, room.ID{App: "demo", Room: "den"}, text, wire.CodeInternal},
		"a flipped bit":    {r, lobby, string(changed), wire.CodeInternal},
		"a text cut short": {r, lobby, text[:len(text)-20], wire.CodeInternal},
		"truncated header": {r, lobby, text[:60], wire.CodeInternal},
	} {
		plain, err := c.ring.Open(c.id, c.text)
		if c.code == "" && (err != nil || plain != "hello") || c.code != "" && (wire.Code(err) != c.code || plain != "") {
			t.Errorf("%s: %q, %v", name, plain, err)
		}
	}
}

// A retry shares a digest with the original if the nodes use the same or consecutive keys.
func TestRetriesShareADigest(t *testing.T) {
	keys := []string{seal.NewKey("demo", start), seal.NewKey("demo", start.Add(time.Hour)), seal.NewKey("demo", start.Add(2*time.Hour))}
	r := ring(t, keys...)
	digests := func(c room.Command) (all []string) {
		_, p, _ := room.Unmarked(c.Content)
		for ; p != ""; p = p[room.PrintBytes:] {
			all = append(all, p[:room.PrintBytes])
		}
		return all
	}
	first := digests(sealed(r, start))[0]
	for at, want := range []bool{true, true, false} {
		again := digests(sealed(r, start.Add(time.Duration(at)*time.Hour)))
		if got := strings.Contains(strings.Join(again, " "), first); got != want {
			t.Errorf("at key %d of 3 the first key's digest is present: %v", at, got)
		}
	}
	for name, change := range map[string]func(*room.Command){
		"text": func(c *room.Command) { c.Content = "hallo" }, "type": func(c *room.Command) { c.Type = "t" },
		"id": func(c *room.Command) { c.ClientMsgID = "2" }, "user": func(c *room.Command) { c.User = "bob" }, "room": func(c *room.Command) { c.ID.Room = "den" },
	} {
		c := hello()
		change(&c)
		if r.Seal(&c, start); digests(c)[0] == first {
			t.Errorf("another %s has the same digest", name)
		}
	}
}

// Renew re-encrypts an event only if necessary, and leaves it unchanged if its key is missing.
func TestRenew(t *testing.T) {
	// Of two keys with the same time the one that comes later is the newer one.
	old, new, later := seal.NewKey("demo", start), seal.NewKey("demo", start), start.Add(time.Hour)
	both := ring(t, old, new)
	e := room.Event{Seq: 1, Kind: room.Message, User: "alice", ClientMsgID: "1", Content: sealed(ring(t, old), start).Content}
	is := e
	if renewed, err := ring(t, new).Renew(lobby, &is, later); renewed || wire.Code(err) != wire.CodeKeyMissing || is.Content != e.Content {
		t.Errorf("without its key: %v, %v", renewed, err)
	}
	for i, want := range []bool{true, false} {
		if renewed, err := both.Renew(lobby, &is, later); err != nil || renewed != want {
			t.Errorf("time %d: %v, %v", i, renewed, err)
		}
	}
	if plain, err := ring(t, new).Open(lobby, is.Content); err != nil || plain != "hello" {
		t.Errorf("with the new key alone the content is %q, %v", plain, err)
	}
}

func TestParseRefuses(t *testing.T) {
	good := seal.NewKey("demo", start)
	f := strings.Fields(good)
	for want, text := range map[string]string{
		"line 1: found 3 fields":                 strings.Join(f[:3], " "),
		"line 2: app demo already has a key":     good + "\n" + good,
		"invalid time":                           strings.Replace(good, f[2], "today", 1),
		"invalid time in field 3":                strings.Join([]string{f[0], f[1], f[3], f[2]}, " "),
		"must be 32 bytes":                       strings.Replace(good, f[3], "AAAA", 1),
		"line 1: the key ID has 65 bytes, the l": strings.Replace(good, f[1], strings.Repeat("x", 65), 1),
	} {
		if _, err := seal.Parse(text); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), f[3]) {
			t.Errorf("%v, want %s", err, want)
		}
	}
}

func BenchmarkSeal(b *testing.B) {
	r, err := seal.Parse(seal.NewKey("demo", start))
	if err != nil {
		b.Fatal(err)
	}
	b.Run("seal", func(b *testing.B) {
		for b.Loop() {
			sealed(r, start)
		}
	})
	text := sealed(r, start).Content
	b.Run("open", func(b *testing.B) {
		for b.Loop() {
			_, _ = r.Open(lobby, text)
		}
	})
}

// FuzzOpen checks that a forged text never decrypts, and that every accepted key file round-trips.
func FuzzOpen(f *testing.F) {
	line := seal.NewKey("demo", start)
	keys, err := seal.Parse(line)
	if err != nil {
		f.Fatal(err)
	}
	is := sealed(keys, start).Content
	f.Add(is, line)
	f.Add(is[:len(is)-1], line+"\n"+line)
	f.Add("", "# no key\n\ndemo a 2026-01-31T12:00:00Z AAAA")
	f.Fuzz(func(t *testing.T, text, file string) {
		plain, err := keys.Open(lobby, text)
		if mark, _, rest := room.Unmarked(text); err == nil && mark == room.SealedMark && plain != "hello" {
			t.Errorf("%q is opened as %q, of %q", text, plain, rest)
		}
		if err != nil && wire.Code(err) == "" {
			t.Errorf("an untyped error: %v", err)
		}
		if r, err := seal.Parse(file); err == nil {
			for _, app := range r.Apps() {
				c := hello()
				c.ID.App = app
				r.Seal(&c, start.AddDate(9000, 0, 0))
				if is, err := r.Open(c.ID, c.Content); err != nil || is != "hello" {
					t.Errorf("%q has keys for %q, which make %q, %v", file, app, is, err)
				}
			}
		}
	})
}
