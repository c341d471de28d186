package roomcmd

import (
	"io"
	"strings"
	"testing"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

func TestSendChecksAttachmentsAndMetadata(t *testing.T) {
	for line, want := range map[string]string{
		"lobby --attach send.go show.go":            "write --attach before each file",
		"lobby --attach send.go --stream":           "cannot use --attach with --stream",
		"lobby" + strings.Repeat(" --attach a", 11): "the limit is 10",
		"lobby hello --attach .":                    "it is a folder",
		"lobby hello --metadata [1]":                "must be a JSON object",

		`lobby hello --metadata {"a":"` + strings.Repeat("x", 5000) + `"}`: "it has 5008 bytes, the limit is 4096",
	} {
		cmd := (&app{&cli.App{}}).sendMessageCommand()
		cmd.SetArgs(strings.Fields(line))
		cmd.SetOut(io.Discard)
		cmd.SetErr(io.Discard)
		if err := cmd.Execute(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.60s: got %.200v, want %q", line, err, want)
		}
	}
}
