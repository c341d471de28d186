package repo_test

import (
	"crypto/sha256"
	"fmt"
	"regexp"
	"strings"
	"testing"
)

// releasedSections has the digest of each released section of the changelog. Operators plan their
// upgrades from these sections, so change a digest only to correct a statement that is false.
var releasedSections = map[string]string{
	"0.7.0": "58c69e8a78fae5e3",
	"0.6.0": "92a3142a2891e340",
	"0.5.0": "dba484c877054e45",
	"0.4.0": "9aa915e2d1877996",
	"0.3.0": "7358189199fc2978",
	"0.2.0": "3dee8632bc84eef3",
	"0.1.0": "f566512b1b1144c0",
}

// A link's target is left out of the digest, because it has to follow a page that moves.
var linkTarget = regexp.MustCompile(`\]\([^)]*\)`)

func TestReleasedChangelogSectionsDoNotChange(t *testing.T) {
	found := map[string]bool{}
	for _, section := range strings.Split(readText(t, "CHANGELOG.md"), "\n## ")[1:] {
		version, text, _ := strings.Cut(section, "\n")
		if version == "Unreleased" {
			continue
		}
		found[version] = true
		sum := sha256.Sum256([]byte(linkTarget.ReplaceAllString(strings.TrimSpace(text), "]")))
		got := fmt.Sprintf("%x", sum[:8])
		switch want, ok := releasedSections[version]; {
		case !ok:
			t.Errorf("%s is a new release: add %q: %q to releasedSections", version, version, got)
		case got != want:
			t.Errorf("the released section %s has the digest %s, want %s: put new entries under Unreleased",
				version, got, want)
		}
	}
	for version := range releasedSections {
		if !found[version] {
			t.Errorf("CHANGELOG.md has lost the section %s", version)
		}
	}
}
