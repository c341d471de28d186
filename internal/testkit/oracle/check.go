package oracle

import "fmt"

// Rule is a promise that a history can break. Their numbers are those of the
// project's list of checkers.
type Rule int

// The rules; the package's comment says what each means.
const (
	Stored Rule = 1 + iota
	OneOrder
	Dense
	Once
	DeviceOrder
	RealTime
	Never
	NoInvention
	SameState
	Isolation
	Liveness
	Bounds
)

var ruleNames = []string{
	"", "stored", "one order", "dense", "once", "device order", "real time", "never", "no invention", "same state",
	"isolation", "liveness", "bounds",
}

// String returns the rule's name.
func (r Rule) String() string { return ruleNames[r] }

// maxFindings bounds what is said about one rule; the rest is counted.
const maxFindings = 10

// Check returns what speaks against a history, nothing if it keeps the rules
// (none named = all). It takes some seconds for a million sends that ten saw.
func Check(h *History, rules ...Rule) []Finding {
	if len(rules) == 0 {
		for rule := Stored; rule <= Bounds; rule++ {
			rules = append(rules, rule)
		}
	}
	judges := make([]judge, len(rules))
	for i, rule := range rules {
		judges[i].rule = rule
		if check := meshRules[rule]; check != nil {
			check(&judges[i], h)
		}
	}
	for t := range trials(h) {
		for i, rule := range rules {
			if check := roomRules[rule]; check != nil {
				check(&judges[i], t)
			}
		}
	}
	var found []Finding
	for _, j := range judges {
		if j.more > 0 {
			j.found = append(j.found, Finding{Rule: j.rule, Text: fmt.Sprintf("and %d more", j.more)})
		}
		found = append(found, j.found...)
	}
	return found
}

var meshRules = map[Rule]func(*judge, *History){SameState: (*judge).sameState, Bounds: (*judge).bounds}

var roomRules = map[Rule]func(*judge, *trial){
	Stored: (*judge).stored, OneOrder: (*judge).oneOrder, Dense: (*judge).dense, Once: (*judge).once,
	DeviceOrder: (*judge).deviceOrder, RealTime: (*judge).realTime, Never: (*judge).never, NoInvention: (*judge).noInvention,
	Isolation: (*judge).isolation, Liveness: (*judge).liveness,
}

// judge gathers the findings about one rule.
type judge struct {
	rule  Rule
	found []Finding
	more  int
}

func (j *judge) say(f Finding) {
	if len(j.found) >= maxFindings {
		j.more++
		return
	}
	f.Rule = j.rule
	j.found = append(j.found, f)
}

// against says that the rule is broken, which the records prove.
func (j *judge) against(proof []Record, format string, args ...any) {
	j.say(Finding{Text: fmt.Sprintf(format, args...), Proof: proof})
}
