package importer

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/jsonl"
)

// Summary describes a valid file.
type Summary struct {
	Rooms    int      `json:"rooms"`
	Events   int      `json:"events"`
	Warnings []string `json:"warnings"`

	groups   []string // the private rooms that the file creates
	existing []string // the rooms to which it writes without creating them
}

// InvalidError lists the invalid lines of a file.
type InvalidError struct {
	Problems  []error
	Truncated bool // validation stopped before the end of the file
}

func (e *InvalidError) Error() string { return errors.Join(e.Problems...).Error() }

// Validate reads the whole input and sends nothing. Invalid lines are an [*InvalidError].
func Validate(ctx context.Context, src *Source, opts Options) (Summary, error) {
	if err := recognizeExport(src); err != nil {
		return Summary{}, err
	}
	p, err := newPlanner(src, opts)
	if err != nil {
		return Summary{}, err
	}
	var summary Summary
	var invalid InvalidError
	for !invalid.Truncated {
		events, err := p.next(ctx)
		summary.Events += len(events)
		if err == io.EOF {
			break
		}
		if _, ofLine := errors.AsType[*jsonl.Error](err); err != nil && !ofLine {
			return Summary{}, err
		}
		if err != nil && !errors.Is(err, errFollowUp) {
			invalid.Problems = append(invalid.Problems, err)
			invalid.Truncated = len(invalid.Problems) == maxProblems
		}
	}
	switch {
	case len(invalid.Problems) > 0:
		return Summary{}, &invalid
	case summary.Events == 0:
		return Summary{}, fmt.Errorf("%s has no events", src.name)
	}
	for id, r := range p.rooms {
		if r.isGroup {
			summary.groups = append(summary.groups, id)
		} else if r.mustExist {
			summary.existing = append(summary.existing, id)
		}
	}
	summary.Rooms, summary.Warnings = len(p.rooms), p.warnings.list(src.name)
	return summary, nil
}

// warnings groups equal warnings, so that a key on a million lines is reported once.
type warnings struct {
	all     []warning
	dropped int
}

type warning struct {
	text  string
	first jsonl.Position
	more  int
}

func (w *warnings) add(position jsonl.Position, text string) {
	for i := range w.all {
		if w.all[i].text == text {
			w.all[i].more++
			return
		}
	}
	if len(w.all) == maxWarnings {
		w.dropped++
		return
	}
	w.all = append(w.all, warning{text: text, first: position})
}

func (w *warnings) list(file string) []string {
	lines := []string{}
	for _, x := range w.all {
		where := x.first.String()
		if x.more > 0 {
			where += fmt.Sprintf(" and %d more", x.more)
		}
		lines = append(lines, fmt.Sprintf("%s, %s: %s", file, where, x.text))
	}
	if w.dropped > 0 {
		lines = append(lines, fmt.Sprintf("%s has %s", file, cli.Plural(w.dropped, "more warning")))
	}
	return lines
}
