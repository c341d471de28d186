// Command mutants changes the code of packages in many small ways, each by itself, and
// tells which changes no test of the package notices: there a test is missing, or code
// that does nothing. It leaves out parts of conditions and statements, has returns give
// zeros, moves boundaries and swaps arithmetic.
//
//	mutants [-sample 100] [-least 85] PACKAGE[/FILE.go,FILE.go]...
//
// All mutants of a package are in one test binary, where the environment chooses one: each
// takes as long as the tests that come to it. Gremlins 0.6.0, which was tried first, builds the
// package for each, and takes the conditions of a switch for code without tests.
//
// What nobody could notice is in equivalent.txt, with the reason. What killed each mutant is
// kept in bin/mutants: another run goes on from there.
package main

import (
	"context"
	"crypto/sha256"
	_ "embed"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/tools/go/packages"
)

//go:embed equivalent.txt
var equivalent string

func main() {
	sample := flag.Int("sample", 1<<20, "how many mutants of each package to try")
	least := flag.Float64("least", 0, "fail if less than so many per cent are killed")
	flag.Parse()
	status := 0
	for _, arg := range flag.Args() {
		dir, files := filepath.Clean(arg), []string(nil)
		if strings.HasSuffix(arg, ".go") {
			dir, files = filepath.Dir(arg), strings.Split(filepath.Base(arg), ",")
		}
		if examine(dir, files, *sample) < *least {
			status = 1
		}
	}
	os.Exit(status)
}

// must ends the program if something went wrong.
func must[T any](v T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return v
}

// examine tells what becomes of the mutants of a package, and how many per cent are killed.
func examine(dir string, files []string, sample int) (percent float64) {
	s := suite{dir: dir, kept: must(filepath.Abs("bin/mutants/" + strings.ReplaceAll(dir, "/", "-"))), known: map[string]verdict{}}
	mutants := s.build(files)
	s.begin()
	var survivors []string
	killed, late, same := 0, 0, 0
	for _, i := range rand.New(rand.NewPCG(1, 1)).Perm(len(mutants)) {
		if m := mutants[i]; strings.Contains(equivalent, "\n"+m.id+"\n") {
			same++
		} else if killed+len(survivors) == sample {
			break
		} else if killer := s.run(i+1, m.id); killer != "" {
			killed++
			late += strings.Count(killer, byTime)
		} else {
			survivors = append(survivors, strings.Replace(m.id, " ", fmt.Sprintf(":%d: ", m.line), 1))
		}
	}
	slices.Sort(survivors)
	percent = 100 * float64(killed) / float64(max(1, killed+len(survivors)))
	fmt.Printf("%s\n%s: %d mutants, %d killed (%d%s), %d survived, %d equivalent: %.1f %% killed\n",
		strings.Join(survivors, "\n"), dir, len(mutants), killed, late, byTime, len(survivors), same, percent)
	return percent
}

// A suite is the tests of a package, in a binary that has all its mutants.
type suite struct {
	dir, kept string
	tests     []test             // the fastest first
	state     string             // hash of the binary and its test data
	known     map[string]verdict // by the mutant's id
	log       *os.File           // of verdicts
}

type test struct {
	name, meets string // the numbers of mutants that it comes to, each in a line
	takes       time.Duration
}

type verdict struct{ state, killer string } // killer is a test, or ""

// byTime is what a verdict ends in if the test took too long: a mutant may go on for ever.
const byTime = " by time"

// build makes the binary of some files, none for all, with a switch for each mutant.
func (s *suite) build(files []string) []mutant {
	pkgs := must(packages.Load(&packages.Config{Mode: packages.LoadSyntax}, "./"+s.dir))
	sources, mutants := mutate(pkgs[0], s.dir, files)
	overlay := struct{ Replace map[string]string }{map[string]string{}}
	for name, src := range sources {
		overlay.Replace[name] = s.kept + "." + filepath.Base(name) + ".txt"
		must(0, os.WriteFile(overlay.Replace[name], []byte(src), 0o644))
	}
	must(0, os.WriteFile(s.kept+".overlay", must(json.Marshal(overlay)), 0o644))
	said, err := exec.Command("go", "test", "-c", "-trimpath", "-overlay", s.kept+".overlay", "-o", s.kept+".test", "./"+s.dir).CombinedOutput()
	if err != nil {
		log.Fatalf("%v\n%s", err, said)
	}
	return mutants
}

// begin runs each test without a mutant, and reads what an earlier run found.
func (s *suite) begin() {
	h := sha256.New()
	for _, name := range append(must(filepath.Glob(s.dir+"/testdata/*")), s.kept+".test") {
		if info := must(os.Stat(name)); info.Mode().IsRegular() {
			h.Write(must(os.ReadFile(name)))
		}
	}
	s.state = fmt.Sprintf("%x", h.Sum(nil)[:8])
	s.log = must(os.OpenFile(s.kept+".log", os.O_CREATE|os.O_APPEND|os.O_RDWR, 0o644))
	for line := range strings.Lines(string(must(io.ReadAll(s.log)))) {
		if f := strings.Split(strings.TrimSuffix(line, "\n"), "\t"); len(f) == 3 { // else it was cut short
			s.known[f[1]] = verdict{f[0], f[2]}
		}
	}
	for _, name := range strings.Fields(string(must(exec.Command(s.kept+".test", "-test.list", "^(Test|Fuzz|Example)").Output()))) {
		begun, met := time.Now(), s.kept+".met"
		if s.fails(test{name: name, takes: time.Minute}, "MUTANTS_MET="+met) != "" {
			log.Fatalf("%s fails without a mutant", name)
		}
		s.tests = append(s.tests, test{name, "\n" + string(must(os.ReadFile(met))), time.Since(begun)})
	}
	slices.SortFunc(s.tests, func(a, b test) int { return int(a.takes - b.takes) })
}

// fails runs a test, and returns its name if it fails.
func (s *suite) fails(t test, env string) string {
	limit := 10*time.Second + 10*t.takes
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	cmd := exec.CommandContext(ctx, s.kept+".test", "-test.run", "^"+t.name+"$", "-test.timeout", (2 * limit).String())
	cmd.Dir, cmd.Env = s.dir, append(os.Environ(), env)
	switch err := cmd.Run(); {
	case err == nil:
		return ""
	case ctx.Err() != nil:
		return t.name + byTime
	}
	return t.name
}

// run returns the test that kills a mutant, "" if none does. The one that did so last time is
// the first.
func (s *suite) run(n int, id string) (killer string) {
	known := s.known[id]
	if known.state == s.state {
		return known.killer
	}
	last := func(t test) bool { return t.name == strings.TrimSuffix(known.killer, byTime) }
	tests := slices.Clone(s.tests)
	if i := slices.IndexFunc(tests, last); i >= 0 {
		tests = slices.Insert(slices.Delete(tests, i, i+1), 0, s.tests[i])
	}
	for _, t := range tests {
		if killer == "" && strings.Contains(t.meets, fmt.Sprintf("\n%d\n", n)) {
			killer = s.fails(t, fmt.Sprint("MUTANT=", n))
		}
	}
	fmt.Fprintf(s.log, "%s\t%s\t%s\n", s.state, id, killer)
	return killer
}
