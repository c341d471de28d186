package mesh_test

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
)

// plan describes a simulation and has a text form: a line that begins with a time is an
// action, and other lines configure the cluster. The seed determines the messages.
//
//	seed 7
//	nodes fra iad sin
//	people 8
//	groups team
//	files album
//	length 2m
//	10.5s kill leader for 3s
type plan struct {
	seed   uint64
	nodes  []string // the region of each
	people int
	groups []string // members-only rooms of each app; initially all users are members
	albums []string // rooms of the first app that receive files
	bucket string   // the region of the bucket for files, if there is one
	// locality is "on" if rooms follow their users, and "restless" if they keep moving by themselves.
	locality string
	// survive is the default policy: "region", or "node", with which the first app starts within a few homes.
	survive string
	length  time.Duration
	acts    []deed
}

// deed is one action of a plan: a verb from deeds and its arguments.
type deed struct {
	at    time.Duration
	words []string
	// lasts is the duration; 0 = instantaneous or permanent.
	lasts time.Duration
}

func (d deed) String() string {
	text := strings.Join(d.words, " ")
	if d.lasts > 0 {
		text += " for " + d.lasts.String()
	}
	return text
}

// String formats a plan in the syntax that readPlan reads.
func (p plan) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "seed %d\nnodes %s\npeople %d\nlength %v\n", p.seed, strings.Join(p.nodes, " "), p.people, p.length)
	if len(p.groups) > 0 {
		fmt.Fprintf(&b, "groups %s\n", strings.Join(p.groups, " "))
	}
	if len(p.albums) > 0 {
		fmt.Fprintf(&b, "files %s\n", strings.Join(p.albums, " "))
	}
	if p.bucket != "" {
		fmt.Fprintf(&b, "bucket %s\n", p.bucket)
	}
	if p.locality != "" {
		fmt.Fprintf(&b, "locality %s\n", p.locality)
	}
	if p.survive != "" {
		fmt.Fprintf(&b, "survive %s\n", p.survive)
	}
	for _, d := range p.acts {
		fmt.Fprintf(&b, "%v %v\n", d.at, d)
	}
	return b.String()
}

// parsePlan parses a plan; lines that begin with # are comments.
func parsePlan(text string) (p plan, err error) {
	for i, line := range strings.Split(text, "\n") {
		words := strings.Fields(line)
		if len(words) == 0 || strings.HasPrefix(line, "#") {
			continue
		}
		if len(words) < 2 {
			return p, fmt.Errorf("line %d: %q says nothing", i+1, line)
		}
		switch words[0] {
		case "seed":
			p.seed, err = strconv.ParseUint(words[1], 10, 64)
		case "nodes":
			p.nodes = words[1:]
		case "people":
			p.people, err = strconv.Atoi(words[1])
		case "groups":
			p.groups = words[1:]
		case "files":
			p.albums = words[1:]
		case "bucket":
			p.bucket = words[1]
		case "locality":
			p.locality = words[1]
		case "survive":
			p.survive = words[1]
		case "length":
			p.length, err = time.ParseDuration(words[1])
		default:
			var d deed
			d, err = parseDeed(words)
			p.acts = append(p.acts, d)
		}
		if err != nil {
			return p, fmt.Errorf("line %d: %w", i+1, err)
		}
	}
	if err := p.check(); err != nil {
		return p, err
	}
	slices.SortStableFunc(p.acts, func(a, b deed) int { return cmp.Compare(a.at, b.at) })
	return p, nil
}

func parseDeed(words []string) (d deed, err error) {
	if d.at, err = time.ParseDuration(words[0]); err != nil {
		return d, fmt.Errorf("%q is neither a time, such as 10.5s, nor seed, nodes, people, groups, files, bucket, locality, survive or length", words[0])
	}
	d.words = words[1:]
	if n := len(words); n > 3 && words[n-2] == "for" {
		d.words = words[1 : n-2]
		d.lasts, err = time.ParseDuration(words[n-1])
	}
	return d, err
}

func readPlan(name string) (plan, error) {
	text, err := os.ReadFile(name)
	if err != nil {
		return plan{}, err
	}
	p, err := parsePlan(string(text))
	if err != nil {
		return p, fmt.Errorf("%s: %w", name, err)
	}
	return p, nil
}
