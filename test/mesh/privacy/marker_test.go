package privacy_test

import (
	"fmt"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// markerTTL is the TTL and the retention period of the marked messages.
const markerTTL = 10 * time.Minute

// waysToDelete are named as in the erasure guide. scopes are those of the markers that must go.
var waysToDelete = []struct {
	name, scopes string
	run          func(*simcluster.StateWorld)
}{
	{"delete", "msg", func(w *simcluster.StateWorld) {
		w.SetProfileSetting("recall=0")
		for _, e := range w.Events(w.Clients[0], "team") {
			if e.User == "mira" { // fails for the events that are no messages
				w.Try("RecallMessage", fmt.Sprintf(`{"room":"team","seq":%d,"actAs":"mira"}`, e.Seq))
			}
		}
	}},
	{"expiry", "msg", func(w *simcluster.StateWorld) { w.SkipTime(markerTTL) }},
	{"retention", "msg", func(w *simcluster.StateWorld) {
		w.Call("SetSetting", `{"room":"team","name":"keep_s","value":"%.0f"}`, markerTTL.Seconds())
		w.SkipTime(markerTTL)
	}},
	{"room", "msg room", func(w *simcluster.StateWorld) { w.Call("DeleteRoom", `{"room":"team"}`) }},
	{"user", "msg room user", func(w *simcluster.StateWorld) {
		_, err := erase.User(w.T.Context(), simcluster.Operating{World: w.World}, "demo", "mira")
		ok(w.T, err)
	}},
	{"app", "msg room user app", func(w *simcluster.StateWorld) {
		_, err := erase.App(w.T.Context(), simcluster.Operating{World: w.World}, "demo")
		ok(w.T, err)
		next := w.Call("CreateApp", `{"app":"demo"}`) // the reads need an app of that name
		w.Key = edge.Key{ID: next["keyId"], App: "demo", Secret: []byte(next["secret"])}
	}},
}

const (
	// inTeam matches the places that show the messages of the room team, and inRawTeam its events.
	inTeam    = inRawTeam + `|^api (ListMessages|GetMessage|ListVersions|ReadStream) ."room":"team"|^api SearchMessages`
	inRawTeam = `^(store|cache) team$|^webhook|^api ExportUser`
	inReports = `starling/reports|^api (ListReports|ExportUser)`
	diskRow   = "Raft logs and table files"
)

// allowedRemains has, for each row of the erasure guide's table, the markers that it may keep and
// their places, as regular expressions. The table itself says after which deletions, and for how
// long. A backup and a disk may have what the stores may have.
var allowedRemains = map[string]struct{ markers, places string }{
	"Placeholders":          {`msg\.(id|mention)$|room\.settingname`, inTeam},
	"Traces":                {`msg\.id$`, `^api (ListTraces|GetTrace)`},
	"Reactions":             {`msg\.reaction`, inRawTeam},
	"Forwards":              {`msg\.forwarded|room\.answer`, `shed|^api (SearchMessages|ExportUser)`},
	"Open reports":          {`msg\.reported|room\.answer`, inReports},
	"Closed reports":        {`msg\.judged`, inReports},
	"Answers to the sender": {`msg\.echoed`, inTeam},
	"Quotations":            {`msg\.quoted`, inTeam + `|^api ListConversations`},
	"Scheduled messages":    {`room\.scheduled`, `^store inbox/mira|^api (ListScheduledMessages|ExportUser)`},
	"Function state":        {`msg\.noted`, `starling/f/team|^api CallFunction`},
	"Function records":      {`.`, `starling/f/team`},
	"Results of calls":      {`room\.call`, `starling/f/team`},
	"Function logs":         {`.`, `^api ListFunctionLogs`},
	"Deleted rooms":         {`.`, `^(store|cache) team$|starling/f/team|^webhook`},
	"Files":                 {`msg\.(file|filename|mime|upload)$`, `^folder|^api (GetFile|ListFiles)`},
	"Directory history":     {`app\.hook`, `^(store|cache) directory|^store notes|^folder`},

	diskRow:          {}, // see remainsChecker.onDisk
	"Link previews":  {}, // in no store; see TestLinkPreviewEndsWithMessage
	"Members' names": {}, // in no store
	// These hold no text, or are outside a healthy cluster at the current feature level.
	"The index": {}, "Moderation records": {}, "Rooms under hold": {}, "Offline nodes": {}, "Pending sends": {},
	"Data of earlier releases": {}, "Backups and exports": {}, "Clients and other systems": {}, "Readers at a site": {}, "Redirects": {},
}

// remainsRow is a row of the erasure guide's table.
type remainsRow struct {
	ways     []string
	lifetime time.Duration // unlimited unless the cell starts with a duration
}

const unlimitedLife = time.Duration(math.MaxInt64)

func readRemainsTable(t *testing.T) map[string]remainsRow {
	guide, err := os.ReadFile(filepath.Join(simcluster.RepoRoot, "docs/guide/erasure.md"))
	ok(t, err)
	_, table, _ := strings.Cut(string(guide), "\n## What remains\n")
	rows := map[string]remainsRow{}
	for _, m := range regexp.MustCompile(`(?m)^\| \*\*(.+?)\*\*[^|]*\| ([^|]+) \| (?:(\d+) (hour|day))?`).FindAllStringSubmatch(table, -1) {
		row := remainsRow{strings.Split(m[2], ", "), unlimitedLife}
		if n, err := strconv.Atoi(m[3]); err == nil {
			row.lifetime = time.Duration(n) * map[string]time.Duration{"hour": time.Hour, "day": 24 * time.Hour}[m[4]]
		}
		if _, known := allowedRemains[m[1]]; !known {
			t.Errorf("the erasure guide has the row %q, but allowedRemains does not", m[1])
		}
		rows[m[1]] = row
	}
	for name := range allowedRemains {
		if _, documented := rows[name]; !documented {
			t.Errorf("allowedRemains has %q, but the erasure guide does not", name)
		}
	}
	return rows
}

// remainsChecker compares what is found after one way of deleting with the guide's table.
type remainsChecker struct {
	t           *testing.T
	rows        map[string]remainsRow
	way, scopes string
	before      simcluster.Sightings // the markers that existed

	elapsed time.Duration            // since the deletion
	next    time.Duration            // the earliest end of a lifetime among the remains
	removed map[string]time.Duration // when the stores had lost a marker that outlived the deletion
	stored  map[string]bool          // the markers that the stores had at the last check
}

// allows reports whether a row lets a marker be in a place now.
func (c *remainsChecker) allows(marker, place string) bool {
	if marker == "msg.forwarded" && (place == "store inbox/mira" || place == "store inbox/odo") {
		place = "store shed" // the members' preview may stay as long as the forward in that room
	}
	var longest time.Duration
	for name, a := range allowedRemains {
		if row := c.rows[name]; a.markers != "" && slices.Contains(row.ways, c.way) &&
			regexp.MustCompile(a.markers).MatchString(marker) && regexp.MustCompile(a.places).MatchString(place) {
			longest = max(longest, row.lifetime)
		}
	}
	return c.until(longest)
}

// onDisk reports whether a disk may still have a marker that the stores no longer have.
func (c *remainsChecker) onDisk(marker string) bool {
	since, outlived := c.removed[marker]
	return (outlived || slices.Contains(c.rows[diskRow].ways, c.way)) && c.until(since+c.rows[diskRow].lifetime)
}

func (c *remainsChecker) until(end time.Duration) bool {
	if c.elapsed < end {
		c.next = min(c.next, end)
	}
	return c.elapsed < end
}

func (c *remainsChecker) check(found simcluster.Sightings) {
	c.next = unlimitedLife
	for marker, places := range found {
		if scope, _, _ := strings.Cut(marker, "."); !strings.Contains(c.scopes, scope) {
			continue
		}
		if c.before[marker] == nil && slices.Equal(places, []string{"disk"}) {
			continue // in a compressed block, a back-reference within a marker can read as other letters
		}
		stored := slices.ContainsFunc(places, func(p string) bool { return strings.HasPrefix(p, "store ") || p == "folder" })
		if c.stored[marker] && !stored {
			c.removed[marker] = c.elapsed
		}
		c.stored[marker] = stored
		leaks := slices.DeleteFunc(slices.Clone(places), func(p string) bool {
			return p == "backup" && stored || p == "disk" && (stored || c.onDisk(marker)) || c.allows(marker, p)
		})
		if len(leaks) > 0 {
			c.t.Errorf("%v after the deletion, %s is in %q", c.elapsed, marker, leaks)
		}
	}
}

// Every field that a user can fill gets a marker, and every feature runs over it. After each way of
// deleting, a marker is only where the table of docs/guide/erasure.md allows, and only for as long.
func TestMarkersAreGoneAfterDeletion(t *testing.T) {
	t.Parallel()
	rows := readRemainsTable(t)
	for _, way := range waysToDelete {
		t.Run(way.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var logs simcluster.SyncBuffer
				w := startMarkedWorld(t, &logs, way.name == "expiry")
				defer w.Close()
				before := findAllMarkers(w)

				way.run(w)
				time.Sleep(20 * time.Second) // one retention scan
				c := &remainsChecker{t: t, rows: rows, way: way.name, scopes: way.scopes, before: before, removed: map[string]time.Duration{}, stored: map[string]bool{}}
				after, _ := search(w)
				simcluster.CloseAll(w.Clients...)
				for c.check(after); c.next != unlimitedLife && !t.Failed(); c.check(after) {
					w.SkipTime(c.next - c.elapsed)
					time.Sleep(markerScanTime(after))
					after, _ = search(w)
					c.elapsed = c.next
					t.Logf("searched again after %v", c.elapsed)
				}

				for marker := range before {
					scope, _, _ := strings.Cut(marker, ".")
					if (scope == "app" || scope == "user") && !strings.Contains(way.scopes, scope) && !slices.ContainsFunc(after[marker], func(p string) bool { return p != "disk" }) {
						t.Errorf("%s was deleted too", marker)
					}
				}
				text := logs.Take()
				if line := regexp.MustCompile(`.*` + simcluster.MarkerText.String() + `.*`).FindString(text); line != "" || !strings.Contains(text, "audit") {
					t.Errorf("the log has %d bytes, and this line with a marker: %s", len(text), line)
				}
			})
		})
	}
}

// markerScanTime returns how long the periodic scans need to notice that a lifetime is over.
func markerScanTime(found simcluster.Sightings) time.Duration {
	if slices.Contains(found["msg.file"], "folder") {
		return 3 * time.Minute
	}
	return 35 * time.Second
}

// scanEvery15s speeds up the retention scans of the nodes that start later.
func scanEvery15s(w *simcluster.StateWorld) {
	mocks := w.Before
	w.Before = func(n *simcluster.NodeSetup) {
		mocks(n)
		n.ScanSpeedup = 40
	}
}

// startMarkedWorld starts one node. One of its webhooks is down, so all events stay in a
// backlog, and a subscriber keeps the room's events in the node's cache.
func startMarkedWorld(t *testing.T, logs *simcluster.SyncBuffer, expiring bool) *simcluster.StateWorld {
	w := simcluster.PrepareStateWorld(t, "fra")
	if expiring {
		w.TTL = int(markerTTL.Seconds())
	}
	w.Log = slog.NewTextHandler(logs, &slog.HandlerOptions{Level: slog.LevelDebug})
	scanEvery15s(w)
	w.StartAll()
	w.Call("SetHook", `{"hook":{"name":"down","kind":"HOOK_KIND_WEBHOOK","url":"https://backend.test/missing"}}`)
	w.ActAs = "*"
	_, err := w.User("backend", 0).Follow(t.Context(), "team", 0)
	ok(t, err)
	return w
}

// findAllMarkers fills the world, and checks that the search works: every read succeeds, every
// marker is found, and each kind of place shows what it must have.
func findAllMarkers(w *simcluster.StateWorld) simcluster.Sightings {
	w.Fill()
	checkFieldsMarked(w)
	found, reads := search(w)
	for key, response := range reads {
		if strings.HasPrefix(response, simcluster.FailedRead) {
			w.T.Errorf("%s: %s", key, response)
		}
	}
	written := simcluster.Sightings{}
	written.Scan("", fmt.Sprint(w.Requests))
	for marker := range written {
		if len(found[marker]) == 0 {
			w.T.Errorf("%s is not found before the deletion", marker)
		}
	}
	for marker, places := range map[string][]string{
		"msg.content": {"api ListVersions", "api ListFunctionLogs", "store team", "starling/f/team", "cache team", "webhook", "backup", "disk"},
		"msg.edit":    {"api SearchMessages"}, "msg.stream": {"api ReadStream"}, "msg.file": {"download", "folder", "backup"},
		"msg.preview": {"api ListConversations"}, "msg.failure": {"api ListFunctionFailures"}, "room.answer": {"store shed", "api ListReports"},
		"msg.forwarded": {"store shed", "store inbox/odo"},
	} {
		for _, place := range places {
			if !strings.Contains(fmt.Sprint(found[marker]), place) {
				w.T.Errorf("before the deletion, %s is in %q, but not in %s", marker, found[marker], place)
			}
		}
	}
	if len(w.Providers.All()) == 0 {
		w.T.Error("no push notification was sent")
	}
	return found
}
