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
	const video = "../../internal/picture/testdata/video/keys.mov"
	c, data := startWithBucket(t, "", "")
	for room, x := range map[string]struct{ command, want string }{
		"a": {"files put a --strip-location=false " + photo, photo},
		"b": {"files put b --strip-location " + photo, photo + ".want"},
		"c": {"messages send c --attach " + photo, photo + ".want"},
		"d": {"files put d " + text, text},
		"e": {"files put e " + photo, photo + ".want"},
		"f": {"files put f " + video, video + ".want"},
	} {
		output(t, c.home, "", append(strings.Fields(x.command), "--as", "alice", "--data", data)...)
		want, err := os.ReadFile(x.want)
		cli.Must(err)
		if got := output(t, c.home, "", "files", "list", room, "--json", "--data", data); !strings.Contains(got, fmt.Sprintf("%x", sha256.Sum256(want))) {
			t.Errorf("%s: the room has %s", x.command, got)
		}
	}
}
