package predict

import (
	"bytes"
	"encoding/hex"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/mesh"
)

const step5 = admin.LoadStep

func TestStoredRecordsKeepTheirFormat(t *testing.T) {
	if len(admin.LoadSeries()) != seriesCount || seriesName(disk) != admin.SeriesDisk {
		t.Fatalf("the series are %v", admin.LoadSeries())
	}
	const stored = "0100" + "80c8df02" + "01023f80000000" + "01024000000000" + "01020000000000" + "000000"
	data := newDay(20000*slotsPerDay+2, []float32{1, 2, 0, missing, missing, missing}).encode()
	if got := hex.EncodeToString(data); got != stored || string(noteKey("fra", 20000)) != "r\x00\x00\x4e\x20fra" {
		t.Fatalf("encoded as %s under %q", got, noteKey("fra", 20000))
	}
	for n := range data {
		if _, err := decode(20000, data[:n]); err == nil {
			t.Errorf("decoded the first %d bytes", n)
		}
	}
	if _, err := decode(20001, data); err == nil {
		t.Error("decoded the record of another day")
	}
	if _, err := decode(20000, append([]byte{2}, data[1:]...)); err == nil || !strings.Contains(err.Error(), "format 2") {
		t.Errorf("a later format gives %v", err)
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(uint32(20000), newDay(20000*slotsPerDay+2, []float32{1, 2, 0, missing, 4, 5}).encode())
	f.Add(uint32(1), (&record{id: 1, imported: 5, first: 9, columns: [][]float32{{1, missing, missing, 2, 3}}}).encode())
	f.Fuzz(func(t *testing.T, id uint32, data []byte) {
		r, err := decode(id, data)
		if err != nil {
			return
		}
		again, err := decode(id, r.encode())
		if err != nil || !bytes.Equal(again.encode(), r.encode()) {
			t.Fatalf("%x does not survive encoding: %v", data, err)
		}
	})
}

func TestMergesDoNotDependOnTheirOrder(t *testing.T) {
	const slot = 20000 * slotsPerDay
	records := []*record{
		newDay(slot, []float32{5, 1, 1, 1, 1, 1}), newDay(slot, []float32{7, missing, 0, 0, 0, 0}), newDay(slot+2, []float32{0, 0, 0, 0, 0, 0}),
		{id: sessions, imported: 1, first: slot, columns: [][]float32{{90, 90, 90, 90}}},
		{id: sessions, imported: 2, first: slot, columns: [][]float32{{80, 80, 80}}},
	}
	forward, backward := history{}, history{}
	for i, r := range records {
		forward.merge(r)
		backward.merge(records[len(records)-1-i])
	}
	if !slices.Equal(forward[20000].encode(), backward[20000].encode()) || forward[sessions].checksum != backward[sessions].checksum {
		t.Error("the histories differ")
	}
	got := []float32{backward.at(sessions, slot), backward.at(sessions, slot+1), backward.at(sessions, slot+2), backward.at(messages, slot)}
	if !slices.Equal(got, []float32{7, 80, 0, 1}) || !isMissing(backward.at(sessions, slot+3)) {
		t.Errorf("merged to %v", got)
	}
	for _, r := range records {
		if forward.merge(r) != never {
			t.Errorf("merging record %d again changed the history", r.id)
		}
	}
}

func TestTotalsAreCompleteOrMissing(t *testing.T) {
	simulateWorld(t, func(t *testing.T, w *world) {
		w.start("fra-1", "fra-2", "fra-3", "iad-1")
		w.wait(2*step5 + time.Minute)
		w.expect("fra-3", "fra", sessions, -1, 30, 30)
		w.expect("iad-1", "fra", messages, -1, 6, 6)
		w.expect("fra-1", "fra", cpu, 0.75)
		w.expect("fra-1", "fra", disk, -1) // the nodes do not know it

		w.change(func() { w.nodes["fra-2"].silent = true })
		w.wait(step5)
		w.change(func() { w.nodes["fra-2"].silent = false })
		w.wait(step5)
		w.expect("fra-2", "fra", sessions, 30, -1, 30)

		w.end("fra-1", mesh.Failed)
		w.start("fra-1")
		w.wait(2 * step5)
		w.expect("fra-1", "fra", sessions, 30, -1, 30)

		w.start("fra-0") // for four minutes of the interval
		w.wait(step5)
		w.remove("fra-3")
		w.wait(2 * step5)
		w.expect("fra-0", "fra", sessions, 30, 40, 30, 30)
		w.expect("fra-0", "fra", messages, 6, 7.6, -1, 6)

		w.end("fra-2", mesh.Left)
		w.wait(2 * step5)
		w.expect("fra-0", "fra", sessions, 30, -1, 20)
	})
}

func TestOnlyTheMajorityGivesUpOnANode(t *testing.T) {
	simulateWorld(t, func(t *testing.T, w *world) {
		w.start("fra-1", "fra-2", "fra-3")
		w.wait(step5 + time.Minute)
		w.change(func() { w.nodes["fra-1"].cutOff = true })
		w.wait(absenceLimit + 2*step5)
		gap := slices.Repeat([]float32{-1}, 12)
		w.expect("fra-1", "fra", sessions, slices.Concat([]float32{30}, gap, []float32{-1, -1})...)
		w.change(func() { w.nodes["fra-1"].cutOff = false })
		w.wait(step5)
		w.expect("fra-1", "fra", sessions, slices.Concat([]float32{30}, gap, []float32{20, 20, 30})...)
	})
}

func TestHistoryOutlivesEveryNode(t *testing.T) {
	simulateWorld(t, func(t *testing.T, w *world) {
		w.start("sin-1", "fra-1", "fra-2", "fra-3")
		if got := w.seed("sin-1", admin.SeriesCPU, day, func(time.Time) int { return 3 }); got.Copies != 3 || got.Samples != 288 {
			t.Errorf("imported %+v", got)
		}
		w.wait(2*step5 + time.Minute)
		w.remove("sin-1")
		for _, old := range []string{"fra-1", "fra-2", "fra-3"} {
			w.remove(old)
			w.start("iad" + old[3:])
			w.wait(time.Minute)
		}
		exported, err := admin.LoadHistory.Call(t.Context(), w.operator("iad-1"), admin.LoadHistoryArgs{Series: admin.SeriesSessions, Region: "sin"})
		if err != nil || !slices.Equal(exported.Values, admin.LoadValues{10, 10}) {
			t.Errorf("a region without nodes exports %v, %v", exported, err)
		}
		w.start("sin-2", "fra-4")
		w.wait(tickInterval)
		w.expect("sin-2", "sin", cpu, 3, 3, 0.25, 0.25)
		w.expect("fra-4", "fra", sessions, -1, 30, 30)
	})
}

func TestRestartedNodeReadsItsDisk(t *testing.T) {
	simulateWorld(t, func(t *testing.T, w *world) {
		w.start("fra-1")
		w.wait(2*step5 + time.Minute)
		w.end("fra-1", mesh.Failed)
		must(t, w.nodes["fra-1"].store.Keep(consensus.Note{Key: noteKey("fra", 99), Value: []byte{2, 0}}, consensus.Note{Key: []byte{notePrefix}, Value: []byte{1}}))
		w.wait(step5)
		w.start("fra-1")
		w.wait(2 * step5)
		w.expect("fra-1", "fra", sessions, 10, 10, -1, -1, 10)
	})
}

func TestWrongClocksLeaveGaps(t *testing.T) {
	simulateWorld(t, func(t *testing.T, w *world) {
		w.start("fra-1", "fra-2", "iad-1")
		setClock := func(id string, ahead time.Duration) { w.change(func() { w.nodes[id].ahead = ahead }) }
		setClock("fra-2", -20*time.Second)
		w.wait(2*step5 + time.Minute)
		for _, ahead := range []time.Duration{365 * day, -time.Hour, -31 * 365 * day} {
			setClock("fra-1", ahead)
			w.wait(step5)
		}
		setClock("fra-1", 0)
		w.wait(2 * step5)
		w.expect("fra-1", "fra", messages, -1, 4, 4, -1, -1, -1, 4, 4)
		if h := w.nodes["fra-1"].history("fra"); len(h) != 1 {
			t.Errorf("the wrong clock left %d records", len(h))
		}

		// A region's only node cannot tell that its clock is wrong, but keeps what it has measured.
		w.change(func() { w.nodes["iad-1"].load = func(time.Time) int { return 99 } })
		setClock("iad-1", -4*step5)
		w.wait(2 * step5)
		setClock("iad-1", 365*day)
		w.wait(2 * step5)
		setClock("iad-1", 0)
		w.wait(step5)
		w.expect("iad-1", "iad", sessions, 10, 10, 10, 10, 10, -1, -1, -1, -1, 99)
		if f := w.forecast("iad-1", "").Series[0]; len(f.Curve) == 0 || f.Curve[0].Time != timeOf(slotOf(time.Now())+curveSlots).Unix() {
			t.Errorf("after the correction the curve is %v", f.Curve)
		}
	})
}

func TestOldRecordsExpireOneAtATime(t *testing.T) {
	simulateWorld(t, func(t *testing.T, w *world) {
		w.start("fra-1")
		n, now := w.nodes["fra-1"], slotOf(time.Now())
		for _, age := range []int64{37, 36, 35} {
			must(t, n.save(t.Context(), "gone", newDay(now-age*slotsPerDay, make([]float32, seriesCount))))
		}
		for _, want := range []int{2, 1, 1} {
			w.wait(expireInterval)
			if inMemory, onDisk := len(n.history("gone")), len(n.store.all())-1; inMemory != want || onDisk != want {
				t.Errorf("%d records in memory and %d on disk, want %d", inMemory, onDisk, want)
			}
		}
	})
}

func TestIdleTraffic(t *testing.T) {
	simulateWorld(t, func(t *testing.T, w *world) {
		w.level = directory.LevelChat
		w.start("fra-1", "fra-2", "fra-3", "iad-1", "sin-1")
		w.wait(2*step5 + time.Minute)
		_, err := admin.Forecast.Call(t.Context(), w.operator("fra-1"), admin.ForecastArgs{})
		if w.requests.Load() != 0 || len(w.nodes["fra-1"].store.all()) != 0 || err == nil || !strings.Contains(err.Error(), "feature level 2") {
			t.Errorf("below feature level 2: %d requests, stored %q, error %v", w.requests.Load(), w.nodes["fra-1"].store.all(), err)
		}
		w.change(func() { w.level = directory.LevelConsumers })
		w.wait(2 * step5)
		w.requests.Store(0)
		w.wait(2 * step5)
		// In each interval, 6 polls within fra, and 4 + 2 + 2 copies of the three samples.
		if got := w.requests.Load(); got != 2*14 {
			t.Errorf("%d requests in two intervals", got)
		}
		w.expect("sin-1", "fra", sessions, 30, 30, 30)
	})
}

func TestImportChecksAndReplaces(t *testing.T) {
	simulateWorld(t, func(t *testing.T, w *world) {
		w.start("fra-1", "iad-1")
		w.wait(step5 + time.Minute)
		now := timeOf(slotOf(time.Now())).Unix()
		send := func(series, region string, start int64, values ...float32) error {
			args := admin.ImportLoadArgs{Series: series, Region: region, Samples: admin.LoadRange{Start: start, Values: values}}
			_, err := admin.ImportLoad.Call(t.Context(), w.operator("iad-1"), args)
			return err
		}
		for want, err := range map[string]error{
			`unknown series "users"`:                              send("users", "fra", now, 1),
			`region "ams" has no nodes: the regions are fra, iad`: send("sessions", "ams", now, 1),
			"a multiple of 300":                                   send("sessions", "fra", now-1, 1),
			"2000-01-01T00:10:00Z is in the future":               send("sessions", "fra", now, 1, 1),
			"is -1: must be finite":                               send("sessions", "fra", now, -1),
			"is +Inf: must be finite":                             send("sessions", "fra", now, float32(math.Inf(1))),
			"all samples are too old":                             send("sessions", "fra", now-35*86400, 1),
		} {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %s", err, want)
			}
		}
		must(t, send("sessions", "fra", now-900, 1, missing, 3, 4))
		w.expect("iad-1", "fra", sessions, 1, -1, 3, 10)
		must(t, send("sessions", "fra", now-600, 2))
		w.expect("iad-1", "fra", sessions, -1, 2, -1, 10)
		must(t, send("sessions", "fra", 0))
		w.expect("iad-1", "fra", sessions, -1, -1, -1, 10)
	})
}
