package geo

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/tools/txtar"
)

var update = flag.Bool("update", false, "rewrite the expected output in testdata")

// TestTranscripts plays the commands in testdata/*.txtar, the lines that begin
// with ">", and compares what happens with the lines below each.
func TestTranscripts(t *testing.T) {
	files, err := filepath.Glob("testdata/*.txtar")
	if err != nil || len(files) == 0 {
		t.Fatal("no transcripts", err)
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txtar"), func(t *testing.T) {
			archive, err := txtar.ParseFile(file)
			if err != nil {
				t.Fatal(err)
			}
			for i, f := range archive.Files {
				got := new(scenario).play(t, string(f.Data))
				if got != string(f.Data) && !*update {
					t.Errorf("%s has changed (see with -update and git diff); got:\n%s", f.Name, got)
				}
				archive.Files[i].Data = []byte(got)
			}
			if *update {
				if err := os.WriteFile(file, txtar.Format(archive), 0o644); err != nil {
					t.Fatal(err)
				}
			}
		})
	}
}

// scenario is a group and the nodes of its cluster.
type scenario struct {
	policy Policy
	nodes  []NodeState
	now    Config
	people []People
}

func (s *scenario) play(t *testing.T, script string) string {
	var out strings.Builder
	for line := range strings.Lines(script) {
		line = strings.TrimSuffix(line, "\n")
		command, ok := strings.CutPrefix(line, "> ")
		if ok {
			out.WriteString(line + "\n")
			for _, result := range s.do(t, strings.Fields(command)) {
				out.WriteString("  " + result + "\n")
			}
		} else if line == "" || strings.HasPrefix(line, "#") {
			out.WriteString(line + "\n")
		}
	}
	return out.String()
}

// do runs one line of a transcript:
//
//	policy HOME SURVIVE [allow R,R] [forbid R,R] [key KEY] [lenders R,R]
//	nodes N@R …                nodes that are alive
//	node N STATE [FOR] [load COUNT]
//	zone Z N …                 these nodes are in it
//	space ok|low|none N …      the free disk space of these nodes
//	group V,V,… [learners L,L] the group as it is; the first one leads
//	caught N                   a replica has caught up
//	want                       print the result of Place
//	people N SAID HEARD        traffic at a node
//	homes                      forecast each region and print the best
//	step                       print and apply the result of NextStep
//	steps                      apply all steps; new replicas catch up
//	outcome                    print the result of Outcome
func (s *scenario) do(t *testing.T, w []string) (out []string) {
	option := func(name string) string {
		if i := slices.Index(w, name); i >= 0 {
			return w[i+1]
		}
		return ""
	}
	list := func(text string) []string { return strings.FieldsFunc(text, func(r rune) bool { return r == ',' }) }
	switch w[0] {
	case "policy":
		s.policy = Policy{Home: w[1], Survive: Survive(w[2]), Allow: list(option("allow")), Forbid: list(option("forbid")), Key: option("key"), Lenders: list(option("lenders"))}
	case "nodes":
		for _, site := range sites(strings.Join(w[1:], " ")) {
			s.nodes = append(s.nodes, NodeState{Site: site, State: Alive})
		}
	case "node":
		n := s.node(w[1])
		n.State, n.FailedFor = State(w[2]), 0
		if len(w) > 3 && w[3] != "load" {
			n.FailedFor, _ = time.ParseDuration(w[3])
		}
		n.Load, _ = strconv.Atoi(option("load"))
	case "zone", "space":
		s.describe(w[0], w[1], w[2:])
	case "group":
		s.now = Config{Voters: list(w[1]), Learners: list(option("learners"))}
		s.now.Leader = s.now.Voters[0]
		s.now.CaughtUp = slices.Concat(s.now.Voters, s.now.Learners)
	case "caught":
		s.now.CaughtUp = append(s.now.CaughtUp, w[1])
	case "want":
		return show(Place(s.policy, s.nodes, s.now, Pops()))
	case "copies":
		return []string{"copies " + strings.Join(Copies(Place(s.policy, s.nodes, s.now, Pops()), s.nodes, s.now), " ")}
	case "people":
		x := People{Site: s.node(w[1]).Site}
		x.Said, _ = strconv.ParseFloat(w[2], 64)
		x.Heard, _ = strconv.ParseFloat(w[3], 64)
		s.people = append(s.people, x)
	case "homes":
		return s.homes()
	case "losses":
		return s.losses()
	case "outcome":
		end, why := s.outcome()
		return []string{end.show(), why}
	case "step", "steps":
		for range 30 {
			step, why := s.step()
			out = append(out, strings.TrimSpace(fmt.Sprintf("%s %s: %s", step.Do, step.Node, why)))
			if step.Do != "" {
				out = append(out, "  "+s.show())
			}
			if step.Do == "" || w[0] == "step" {
				return out
			}
			s.now.CaughtUp = slices.Concat(s.now.Voters, s.now.Learners)
		}
		t.Errorf("steps do not converge: %v", out)
	default:
		t.Fatalf("unknown command %q", w)
	}
	return out
}

func (s *scenario) describe(property, value string, nodes []string) {
	for _, id := range nodes {
		if property == "zone" {
			s.node(id).Zone = value
		} else {
			s.node(id).Shortage = map[string]Shortage{"low": LowSpace, "none": NoSpace}[value]
		}
	}
}

func (s *scenario) node(id string) *NodeState {
	return &s.nodes[slices.IndexFunc(s.nodes, func(n NodeState) bool { return n.Node == id })]
}

func (s *scenario) losses() []string {
	var gone []string
	for _, n := range s.nodes {
		if n.State != Alive {
			gone = append(gone, n.Node)
		}
	}
	return Losses(s.now.Voters, s.now.Learners, gone, s.nodes)
}

// homes forecasts every region. Only the policy's home region has an existing group.
func (s *scenario) homes() (out []string) {
	f := Forecast{Room: "r", People: s.people, Nodes: s.nodes, Links: TableLinks(Pops()), Distances: Pops()}
	var homes []Home
	for _, n := range s.nodes {
		if slices.ContainsFunc(homes, func(h Home) bool { return h.Region == n.Region }) {
			continue
		}
		p, now := s.policy, Config{}
		if p.Home = n.Region; n.Region == s.policy.Home {
			now = s.now
		}
		h := f.Home(p, now)
		homes = append(homes, h)
		text := fmt.Sprintf("%s by %s: sends %s %s, deliveries %s %s", h.Region, strings.Join(h.Voters, " "),
			ms(h.Sends.P50), ms(h.Sends.P95), ms(h.Deliveries.P50), ms(h.Deliveries.P95))
		if h.Refused != "" {
			text = h.Region + ": " + h.Refused
		}
		if h.UnderReplicated != "" {
			text += "; " + h.UnderReplicated
		}
		out = append(out, text)
	}
	best, why := Better(homes, s.policy.Home)
	return append(out, fmt.Sprintf("%s: %s", best, why))
}

func show(p Placement) (out []string) {
	out = append(out, "voters "+strings.Join(p.Voters, " "))
	if len(p.Learners) > 0 {
		out = append(out, "learners "+strings.Join(p.Learners, " "))
	}
	if p.UnderReplicated != "" {
		out = append(out, "under-replicated: "+p.UnderReplicated)
	}
	return out
}

func (c Config) show() string {
	text := fmt.Sprintf("voters %s, %s leads", strings.Join(c.Voters, " "), c.Leader)
	if len(c.Learners) > 0 {
		text += ", learners " + strings.Join(c.Learners, " ")
	}
	return text
}

func (s *scenario) outcome() (end scenario, why string) {
	end = *s
	end.refresh()
	end.now, why = Outcome(end.now, func(c Config) Placement { return Place(s.policy, s.nodes, c, Pops()) })
	return end, why
}

func (s *scenario) show() string { return s.now.show() }

// refresh updates the live nodes, which include leaving ones, and the leader.
func (s *scenario) refresh() {
	s.now.Alive = nil
	for _, n := range s.nodes {
		if n.State.Answers() {
			s.now.Alive = append(s.now.Alive, n.Node)
		}
	}
	s.elect()
}

// step takes the next step.
func (s *scenario) step() (Step, string) {
	s.refresh()
	step, why := NextStep(s.now, Place(s.policy, s.nodes, s.now, Pops()))
	if s.now = s.now.after(step); step.Do == Remove {
		s.now.CaughtUp = difference(s.now.CaughtUp, []string{step.Node})
	}
	return step, why
}

// elect gives the group a leader if a quorum of it is alive, and none if not.
func (s *scenario) elect() {
	alive := difference(s.now.Voters, difference(s.now.Voters, s.now.Alive))
	switch {
	case len(alive) < quorum(len(s.now.Voters)):
		s.now.Leader = ""
	case !slices.Contains(alive, s.now.Leader):
		s.now.Leader = alive[0]
	}
}
