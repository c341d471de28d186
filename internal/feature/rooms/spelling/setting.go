package spelling

import (
	"slices"
	"strings"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// rule is a room setting that the server enforces. fits reports whether a value in lower case looks
// like one that is meant for it.
type rule struct {
	name string
	fits func(value string) bool
}

var rules = append(permissionRules(),
	rule{"slow_s", isNumber}, rule{room.SettingKeep, isNumber}, rule{room.SettingMessages, isAnything},
	rule{room.SettingReceipts, oneOf("off", "false", "no", "0")}, rule{room.SettingHold, isAnything},
	rule{room.SettingHistory, isAnything}, rule{room.SettingNotify, isAnything}, rule{room.SettingArchived, isAnything},
)

func permissionRules() (all []rule) {
	isRole := oneOf("outsider", "invited", "member", "moderator", "admin", "owner")
	for _, p := range strings.Fields("read everyone message react join pin invite kick ban mute appoint set recall") {
		all = append(all, rule{"needs." + p, isRole})
	}
	return all
}

func isAnything(string) bool     { return true }
func isNumber(value string) bool { return value[0] >= '0' && value[0] <= '9' }

func oneOf(values ...string) func(string) bool {
	return func(value string) bool { return slices.Contains(values, value) }
}

// CheckSetting refuses a room setting that nearly matches one that the server enforces. The room would
// store it as one of the app's own, and enforce nothing. Removing a setting is always allowed.
func CheckSetting(name, value string) error {
	if value == "" || len(name) > room.KeyBytes { // the room refuses the latter
		return nil
	}
	meant := intendedSetting(name, strings.ToLower(value))
	if meant == "" {
		return nil
	}
	return wire.Errorf(wire.CodeBadRequest,
		"the setting %q would have no effect: use %q, or a less similar name for your own data", name, meant)
}

var withoutSeparators = strings.NewReplacer("-", "", "_", "", ".", "", " ", "")

// intendedSetting returns the rule that a setting resembles most, or "". Apps have settings of their
// own, so a name with typos counts only if its value fits the rule too.
func intendedSetting(name, value string) (meant string) {
	bare := withoutSeparators.Replace(strings.ToLower(name))
	if room.IsRule(name) || bare == "" || slices.ContainsFunc(rules, func(r rule) bool { return r.name == name }) {
		return ""
	}
	fewest := maxTypos + 1
	for _, r := range rules {
		n := typos(bare, withoutSeparators.Replace(r.name))
		if n < fewest && (n == 0 || r.fits(value)) {
			meant, fewest = r.name, n
		}
	}
	aboutHistory := strings.Contains(bare, "history") || strings.Contains(bare, "visib")
	if meant == "" && aboutHistory && value == room.VisibilityJoined.String() {
		return room.SettingHistory
	}
	return meant
}

const (
	maxTypos = 2
	// shortName is the length up to which replacing a letter makes another word, such as sold or slots.
	shortName = 5
)

// typos returns the edit distance from a word to a name, or more than maxTypos for another word.
func typos(word, name string) int {
	n := Distance(word, name)
	replacesLetter := len(word) == len(name) && !sameLetters(word, name)
	if len(name) <= shortName && (n > 1 || replacesLetter || word[0] != name[0]) {
		return maxTypos + 1
	}
	return n
}

func sameLetters(a, b string) bool {
	return slices.Equal(slices.Sorted(slices.Values([]byte(a))), slices.Sorted(slices.Values([]byte(b))))
}
