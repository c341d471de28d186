package bots_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/starling-im/starling/client"
)

// botReader is what one subscriber of a room saw.
type botReader struct {
	events []client.Event
	views  []botView
}

// botView is one state of a streamed message on a reader's screen.
type botView struct {
	seq     uint64
	attempt uint32
	text    string
	final   bool
}

// checkAnswers returns the violations of the promise of bots: each trigger has exactly one answer
// with one end, which is a whole text of the model and the same for all readers, and each view is a
// prefix of the one text of its attempt.
func checkAnswers(triggers []uint64, modelTexts []string, readers []botReader) (problems []string) {
	report := func(format string, args ...any) { problems = append(problems, fmt.Sprintf(format, args...)) }
	type attempt struct {
		seq uint64
		n   uint32
	}
	finals, longest := map[uint64]string{}, map[attempt]string{}
	extend := func(a attempt, text string) {
		if known := longest[a]; strings.HasPrefix(text, known) {
			longest[a] = text
		} else if !strings.HasPrefix(known, text) {
			report("attempt %d of message %d has the different texts %q and %q", a.n, a.seq, known, text)
		}
	}
	for i, r := range readers {
		for _, trigger := range triggers {
			answers := filterEvents(r.events, func(e client.Event) bool { return e.Kind == client.KindMessage && e.Detail.ReplyTo == trigger })
			if len(answers) != 1 {
				report("reader %d has %d answers to message %d", i, len(answers), trigger)
				continue
			}
			seq := answers[0].Seq
			ends := filterEvents(r.events, func(e client.Event) bool { return e.Detail.Target == seq && e.StreamInfo().State != client.StreamOpen })
			if len(ends) != 1 {
				report("reader %d has %d ends of message %d", i, len(ends), seq)
				continue
			}
			text := ends[0].Content
			if known, ok := finals[seq]; ok && known != text {
				report("readers disagree on the final text of message %d: %q and %q", seq, known, text)
			}
			finals[seq] = text
			extend(attempt{seq, ends[0].StreamInfo().Attempt}, text)
			if !slices.Contains(modelTexts, modelPart(text)) {
				report("the final text %q is not a whole text of the model", text)
			}
			if !slices.ContainsFunc(r.views, func(v botView) bool { return v.seq == seq && v.final && v.text == text }) {
				report("reader %d was not shown the final text of message %d", i, seq)
			}
		}
		for _, v := range r.views {
			extend(attempt{v.seq, v.attempt}, v.text)
			if !slices.ContainsFunc(modelTexts, func(text string) bool { return strings.HasPrefix(text, modelPart(v.text)) }) {
				report("the view %q is no prefix of a text of the model", v.text)
			}
		}
	}
	return problems
}

// filterEvents returns the events of streamed messages that match.
func filterEvents(events []client.Event, match func(client.Event) bool) []client.Event {
	return slices.DeleteFunc(slices.Clone(events), func(e client.Event) bool { return e.StreamInfo() == nil || !match(e) })
}

// modelPart returns a text without the request for approval at its start.
func modelPart(text string) string {
	if strings.HasPrefix(text, "Approval needed") {
		_, text, _ = strings.Cut(text, "\n\n")
	}
	return text
}

// The negative control: the checker accepts a correct run, and names each defect that is put into it.
func TestBotCheckerFindsViolations(t *testing.T) {
	open := func(seq uint64) client.Event {
		return client.Event{Seq: seq, Kind: client.KindMessage, Detail: &client.Detail{ReplyTo: 1, Stream: &client.StreamInfo{State: client.StreamOpen}}}
	}
	end := func(text string) client.Event {
		return client.Event{Kind: client.KindEdit, Content: text, Detail: &client.Detail{Target: 2, Stream: &client.StreamInfo{State: client.StreamDone, Attempt: 1}}}
	}
	correct := func() botReader {
		return botReader{[]client.Event{open(2), end("b1 b2")}, []botView{{2, 0, "a1", false}, {2, 1, "b1", false}, {2, 1, "b1 b2", true}}}
	}
	for want, damage := range map[string]func(*botReader){
		"":                       func(*botReader) {},
		"has 0 answers":          func(r *botReader) { r.events = nil },
		"has 2 answers":          func(r *botReader) { r.events = append(r.events, open(9)) },
		"has 0 ends":             func(r *botReader) { r.events = r.events[:1] },
		"has 2 ends":             func(r *botReader) { r.events = append(r.events, end("b1 b2")) },
		"disagree":               func(r *botReader) { r.events[1] = end("a1 a2") },
		"is not a whole text":    func(r *botReader) { r.events[1] = end("b1") },
		"was not shown":          func(r *botReader) { r.views = r.views[:2] },
		"has the different text": func(r *botReader) { r.views[1].text = "a1" },
		"is no prefix":           func(r *botReader) { r.views[0].text = "a1 b2" },
	} {
		damaged := correct()
		damage(&damaged)
		got := strings.Join(checkAnswers([]uint64{1}, []string{"a1 a2", "b1 b2"}, []botReader{correct(), damaged}), "\n")
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("want a problem with %q, got: %s", want, got)
		}
	}
}
