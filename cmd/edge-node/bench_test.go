package main

import (
	"strings"
	"testing"
)

func TestBenchRefuses(t *testing.T) {
	for args, says := range map[string]string{
		"bench --rooms 0":                    "--rooms is 0",
		"bench --sessions 65":                "--sessions is 65",
		"bench --window 65537":               "--window is 65537",
		"bench --size 0":                     "--size is 0",
		"bench --size 32769":                 "--size is 32769, not 1 to 32768",
		"bench --seconds NaN":                "--seconds is NaN",
		"bench --messages 0":                 "--messages is 0",
		"bench --messages 1 --seconds 1":     "exclude each other",
		"bench --warm-up -1s":                "--warm-up is -1s",
		"bench --rate -1":                    "--rate is -1",
		"bench --name=":                      "--name is \"\"",
		"bench extra":                        "one argument too many",
		"bench --messages 1 --window x":      "invalid argument",
		"bench --size 128 --log-level quiet": "--log-level",
	} {
		if out, status := runHere(t, "", words(args)...); status != exitUsage || !strings.Contains(out, says) {
			t.Errorf("%q: status %d, output %q; want %q", args, status, out, says)
		}
	}
	if out, status := runHere(t, "", "bench"); status != exitFailed || !strings.Contains(out, "start a mesh with `edge-node dev`") {
		t.Errorf("without a mesh: status %d, output %q", status, out)
	}
}
