package scan

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/internal/core/index"
	"github.com/starling-im/starling/internal/feature/search/fulltext"
	"github.com/starling-im/starling/internal/feature/search/searchtest"
	"github.com/starling-im/starling/internal/testkit/testseed"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// fill sends n messages that each have a word of their own.
func (g *group) fill(id room.ID, word string, n int) {
	var commands []room.Command
	for i := range n {
		commands = append(commands, room.Command{ID: id, Content: fmt.Sprint(word, i+1)})
	}
	g.apply(commands...)
}

var lobby = room.ID{App: "demo", Room: "lobby"}

// A room may change between the slices of one search.
func TestChangesDuringASearch(t *testing.T) {
	g := newGroup(t, "")
	g.apply(room.Command{ID: lobby, Kind: room.Create, Access: room.Group})
	g.apply(room.Command{ID: lobby, Kind: room.Invite, Detail: &room.Detail{Subject: "bob"}}, room.Command{ID: lobby, User: "bob", Kind: room.Join})
	g.fill(lobby, "w", 2*sliceSteps*index.BlockEvents)
	g.apply(message("lobby", "w2 at the end"))
	g.update()
	for _, c := range []struct {
		change room.Command
		hits   int
	}{
		{room.Command{ID: lobby, Kind: room.Edit, Content: "w2", Detail: &room.Detail{Target: 40}}, 3},
		{room.Command{ID: lobby, Kind: room.Kick, Detail: &room.Detail{Subject: "bob"}}, 1}, // found before it
	} {
		replica, reads, req := g.replica(), 0, request("w2")
		req.Reader = "bob"
		replica.Read = func(read func(index.View)) error {
			if reads++; reads == 3 {
				g.apply(c.change)
			}
			return g.replica().Read(read)
		}
		job, err := newJob(New(Config{}), replica, req)
		check(t, err)
		for len(job.queue) > 0 || !job.selected() {
			check(t, replica.Read(func(r index.View) { job.begin(); check(t, job.step(r)) }))
		}
		if len(job.hits) != c.hits {
			t.Errorf("%d hits after the %v, want %d", len(job.hits), c.change.Kind, c.hits)
		}
	}
}

func TestFileNames(t *testing.T) {
	g, e := newGroup(t, ""), New(Config{})
	file := `{"file_id":"` + strings.Repeat("a", 64) + `","name":"\u0051uarterly report.pdf","size":5,"mime":"application/pdf"}`
	g.apply(
		room.Command{ID: lobby, Type: "file", Content: file},
		room.Command{ID: lobby, Content: "see the numbers", Detail: &room.Detail{Attachments: "[" + file + "]", Metadata: `{"tag":"hidden"}`}},
		message("lobby", "no file"),
	)
	for query, want := range map[string]string{"quarterly": "[2 1]", "has:file": "[2 1]", "numbers report": "[2]", "application": "[]", "name": "[]", "hidden": "[]"} {
		g.expect(e, query, want)
	}
	hits := g.search(e, request("report"), 2)
	if got := fmt.Sprint(hits[0].Highlights, hits[1].Highlights); got != "[{attachment 0 10 16}] [{file 0 10 16}]" {
		t.Errorf("the highlights are %s", got)
	}
}

func TestTheLargestHitFitsAFrame(t *testing.T) {
	g, name := newGroup(t, ""), strings.Repeat("<", room.NameBytes)
	detail := &room.Detail{Metadata: `{"a":"` + strings.Repeat("m", room.MetadataBytes-8) + `"}`}
	for i := range room.MentionedUsers {
		detail.Mentions = append(detail.Mentions, fmt.Sprintf("%0128d", i))
	}
	g.apply(room.Command{ID: room.ID{Room: name}, Content: strings.Repeat("é ", room.ContentBytes/3), Detail: detail})
	hit := g.search(New(Config{}), request("e"), 1)[0]
	text, err := json.Marshal(hit)
	check(t, err)
	if _, err := wire.DecodeEvent(hit.Event); err != nil || !hit.Truncated || len(text) > sizeOf(hit) || sizeOf(hit) > maxPageBytes {
		t.Errorf("the hit has %d bytes, estimated as %d; truncated: %v; %v", len(text), sizeOf(hit), hit.Truncated, err)
	}
}

func TestDatesAndSmallBudgets(t *testing.T) {
	g, e := newGroup(t, ""), New(Config{PageBlocks: 1})
	for i := range 600 {
		g.apply(message(fmt.Sprint("r", i%3), fmt.Sprint("m", i%10)))
	}
	req := request("m0")
	req.Since, req.Before, req.Limit = 101, position{TS: 501}, 7
	var times []int64
	for _, hit := range g.search(e, req, math.MaxInt) {
		times = append(times, hit.TS)
	}
	if slices.Reverse(times); len(times) != 40 || times[0] != 101 || times[39] != 491 || !slices.IsSorted(times) {
		t.Errorf("the hits have the times %v", times)
	}
	if result, err := e.Search(t.Context(), g.replica(), request("m0")); err != nil || result.Reached == nil || len(result.Hits) > 4 {
		t.Errorf("a page of one block has %d hits, and reaches %v; %v", len(result.Hits), result.Reached, err)
	}
}

func TestAStepStopsAfterALongMessage(t *testing.T) {
	g, e := newGroup(t, ""), New(Config{PageBlocks: 1})
	for range 3 {
		g.apply(message("lobby", "b"+strings.Repeat(" a", matchBytes/2)))
	}
	if result, err := e.Search(t.Context(), g.replica(), request("b")); err != nil || len(result.Hits) != 1 || result.Reached == nil {
		t.Errorf("one step finds %d hits, and reaches %v; %v", len(result.Hits), result.Reached, err)
	}
	g.expect(e, "b", "[3 2 1]")
}

func TestALaterPageDoesNotSearchEveryRoom(t *testing.T) {
	g, e := newGroup(t, ""), New(Config{})
	for i := range 100 {
		g.apply(message(fmt.Sprint("r", i%50), "hello"))
	}
	req := request("hello")
	req.Before = position{TS: 51}
	if hits := g.search(e, req, 1); len(hits) != 1 || hits[0].TS != 50 || e.Stats().BlocksRead != 1 {
		t.Errorf("the page reads %d blocks for %v", e.Stats().BlocksRead, hits)
	}
}

func TestListOfManyRoomsEnds(t *testing.T) {
	g, e := newGroup(t, ""), New(Config{})
	var commands []room.Command
	for i := range MaxRooms + 1 {
		commands = append(commands, message(fmt.Sprintf("r%05d", i), "hello"))
	}
	g.apply(commands...)
	req := request("hello")
	first, err := e.Search(t.Context(), g.replica(), req)
	if check(t, err); first.ListedUpto != "r04999" || first.Hits[0].Room != "r04999" {
		t.Fatalf("the list ends with %q", first.ListedUpto)
	}
	limited := request("hello")
	rooms, err := grant.RoomsOf(map[string][]string{"r00001": {"read"}, "r05000": {"read"}})
	check(t, err)
	limited.Grants = string(rooms)
	if got, err := e.Search(t.Context(), g.replica(), limited); err != nil || got.ListedUpto != "" || len(got.Hits) != 2 {
		t.Errorf("a token for two rooms gets %d hits, and its list ends with %q; %v", len(got.Hits), got.ListedUpto, err)
	}
	req.After = first.ListedUpto
	if hits := g.search(e, req, 2); len(hits) != 1 || hits[0].Room != "r05000" {
		t.Errorf("the next batch has %d hits", len(hits))
	}
}

func TestConversationsThatChangeWhileListed(t *testing.T) {
	g := newGroup(t, "")
	news := func(i int, head uint64) room.Command {
		c := &room.Conversation{Room: fmt.Sprint("r", i), Role: room.Member, Epoch: 1, Head: head}
		return room.Command{ID: room.ID{Room: room.InboxID("alice")}, Kind: room.News, Rank: room.Owner, Detail: &room.Detail{Conversation: c}}
	}
	for i := range 3 * inboxPage {
		g.apply(news(i, 1))
	}
	l := &inboxList{id: room.ID{App: "demo", Room: room.InboxID("alice")}, index: map[string]int{}}
	for i := 0; !l.finished; i++ {
		check(t, g.replica().Read(func(r index.View) { check(t, l.step(r)) }))
		g.apply(news(i, 2)) // the oldest becomes the newest
	}
	if len(l.result.Rooms) != 3*inboxPage || l.result.Limited {
		t.Errorf("%d of %d rooms are listed", len(l.result.Rooms), 3*inboxPage)
	}
}

func TestPacer(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(2))
	synctest.Test(t, func(t *testing.T) {
		for busy, want := range map[bool]time.Duration{false: time.Second, true: 4 * time.Second} {
			p := newPacer()
			p.applied() // too long ago to count
			<-time.After(time.Second)
			start := time.Now()
			for range 1000 {
				if busy {
					p.applied()
				}
				check(t, p.slice(context.Background(), "", func(time.Time) error { <-time.After(time.Millisecond); return nil }))
			}
			if took := time.Since(start); took > want || took < want*9/10 {
				t.Errorf("a second of work takes %v on a node that is busy: %v", took, busy)
			}
		}
	})
}

func TestPacerRunsBetweenSends(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(2))
	synctest.Test(t, func(t *testing.T) {
		const period = 4 * time.Millisecond
		for _, sendTime := range []time.Duration{period / 2, period} { // the second leaves no gaps
			p, start, overlaps := newPacer(), time.Now(), 0
			p.sending = func() bool { return time.Since(start)%period < sendTime }
			for range 1000 {
				p.applied()
				check(t, p.slice(context.Background(), "", func(time.Time) error {
					if p.sending() {
						overlaps++
					}
					<-time.After(sliceTime)
					return nil
				}))
			}
			if took := time.Since(start); took > 4*1000*sliceTime*11/10 || sendTime < period && overlaps > 50 {
				t.Errorf("with sends of %v: 1,000 slices took %v, and %d began during a send", sendTime, took, overlaps)
			}
		}
	})
}

// Every two characters of a Chinese or Japanese message find it. STARLING_LANGUAGES names a
// file of JSON lines with lang and text, of which the test takes 3,000 random pieces.
func TestPiecesOfChineseAndJapanese(t *testing.T) {
	texts := []string{"明天下午3点在北京大学开会，请用Go写一个例子。", "這個問題我們下週再討論！", "来週の水曜日、東京でミーティングがあります。", "人々はｶﾞｲﾄﾞを見た〜"}
	pieces := 200
	if file := os.Getenv("STARLING_LANGUAGES"); file != "" {
		texts, pieces = nil, 3000
		for _, r := range searchtest.Records(t, file) {
			if strings.HasPrefix(r.Lang, "zh") || r.Lang == "ja" {
				texts = append(texts, r.Text)
			}
		}
	}
	g, e, rng := newGroup(t, ""), New(Config{}), testseed.Rand(t)
	for _, text := range texts {
		g.apply(message("lobby", text))
	}
	g.update()
	for pieces > 0 {
		i := rng.IntN(len(texts))
		text := []rune(texts[i])
		at := rng.IntN(max(1, len(text)-1))
		piece := string(text[at:min(at+2, len(text))])
		// Words in Latin letters are found as a whole, and a half-width voicing mark belongs to the kana before it.
		if !strings.ContainsFunc(piece, func(r rune) bool { return r > 0x3000 && r <= 0xFF0F }) || strings.ContainsAny(piece, "ｶﾄﾞ") {
			continue
		}
		pieces--
		req := request(fulltext.Quote(piece))
		req.Since, req.Before = int64(i+1), position{TS: int64(i + 2)}
		if !slices.ContainsFunc(g.search(e, req, 1), func(h admin.SearchHit) bool { return h.Seq == uint64(i+1) }) {
			t.Errorf("%q does not find %q", piece, texts[i])
		}
	}
}

// chatRecords returns the recorded chat that STARLING_CHAT names, or a small sample.
func chatRecords(t testing.TB) []searchtest.Record {
	return searchtest.Records(t, cmp.Or(os.Getenv("STARLING_CHAT"), "../../../../room/testdata/ubuntu.jsonl"))
}
