package mesh_test

import (
	"cmp"
	"encoding/json"
	"flag"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/starling-im/starling/internal/testkit/oracle"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/internal/testkit/testseed"
)

var (
	worldSeed  = flag.Uint64("seed", 0, "TestWorld: the seed of the simulation; 0 = STARLING_SEED, or 1")
	worldHours = flag.Float64("hours", 0.1, "TestWorld: how long, in virtual hours")
	worldMoves = flag.String("locality", "", "TestWorld: on or restless, instead of what the seed chooses")
	worldPlan  = flag.String("plan", "", "TestWorld: a file with a plan, instead of a seed")
	worldLeast = flag.String("shrink", "", "TestWorld: a file for the smallest plan that fails as this one does")
	worldLogs  = flag.Bool("logs", false, "TestWorld: with -v, what nodes log too")
	worldNote  = flag.String("results", "", "TestWorld: a file that gets a line of JSON about each world")
)

// TestWorld runs the simulation for a seed. It prints what happened and how to reproduce it.
func TestWorld(t *testing.T) {
	t.Parallel()
	length := time.Duration(*worldHours * float64(time.Hour))
	if simcluster.UnderRace {
		length /= 4
	}
	p := anyPlan(cmp.Or(*worldSeed, testseed.Get(t)), length)
	p.locality = cmp.Or(*worldMoves, p.locality)
	if *worldPlan != "" {
		var err error
		p, err = readPlan(*worldPlan)
		ok(t, err)
	}
	ok(t, p.check())
	if *worldLeast != "" {
		shrink(t, p, *worldLeast)
		return
	}
	began := time.Now()
	found, did := live(t, p)
	if len(found) > 0 {
		t.Errorf("seed %d: %s", p.seed, oracle.Report(found))
	}
	took := time.Since(began)
	t.Logf("seed %d: %d nodes, %v in %v: %v", p.seed, len(p.nodes), p.length, took.Round(time.Millisecond), did)
	if *worldNote != "" {
		noteResult(t, result{Seed: p.seed, Nodes: len(p.nodes), Hours: p.length.Hours(), Seconds: took.Seconds(), Failed: t.Failed(), Did: did})
	}
}

// TestKnownWorlds replays the plans that once exposed a bug, or that expose a planted one:
// three of them, chosen by STARLING_SEED, or all with STARLING_LONG=1.
func TestKnownWorlds(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("testdata/worlds/*")
	if err != nil || len(files) == 0 {
		t.Fatalf("there are %d worlds, %v", len(files), err)
	}
	testseed.Rand(t).Shuffle(len(files), func(i, k int) { files[i], files[k] = files[k], files[i] })
	switch {
	case simcluster.UnderRace:
		files = files[:1]
	case os.Getenv("STARLING_LONG") == "":
		files = files[:3]
	}
	for _, name := range files {
		t.Run(filepath.Base(name), func(t *testing.T) {
			t.Parallel()
			p, err := readPlan(name)
			ok(t, err)
			if found, _ := live(t, p); len(found) > 0 {
				t.Error(oracle.Report(found))
			}
		})
	}
}

// result is the record of a finished simulation.
type result struct {
	Seed    uint64         `json:"seed"`
	Nodes   int            `json:"nodes"`
	Hours   float64        `json:"hours"`
	Seconds float64        `json:"seconds"`
	Failed  bool           `json:"failed"`
	Did     map[string]int `json:"did"`
}

func noteResult(t *testing.T, r result) {
	line, err := json.Marshal(r)
	ok(t, err)
	f, err := os.OpenFile(*worldNote, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o666)
	ok(t, err)
	defer f.Close()
	_, err = f.Write(append(line, '\n'))
	ok(t, err)
}
