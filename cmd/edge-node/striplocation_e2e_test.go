//go:build e2e

package main

import (
	"crypto/sha256"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

func TestStripLocationFlag(t *testing.T) {
	const photo, text = "../../internal/picture/testdata/location/motion.jpg", "../../internal/picture/testdata/README.md"
	c, data := startWithBucket(t, "", "")
	for room, x := range map[string]struct{ command, want string }{
		"a": {"files put a " + photo, photo},
		"b": {"files put b --strip-location " + photo, photo + ".want"},
		"c": {"messages send c --strip-location --attach " + photo, photo + ".want"},
		"d": {"files put d --strip-location " + text, text},
	} {
		output(t, c.home, "", append(strings.Fields(x.command), "--as", "alice", "--data", data)...)
		want, err := os.ReadFile(x.want)
		cli.Must(err)
		if got := output(t, c.home, "", "files", "list", room, "--json", "--data", data); !strings.Contains(got, fmt.Sprintf("%x", sha256.Sum256(want))) {
			t.Errorf("%s: the room has %s", x.command, got)
		}
	}
}
