package main

import (
	"strings"
	"testing"
)

func TestBenchRefuses(t *testing.T) {
	for args, says := range map[string]string{
		"bench --rooms 0":                          "invalid --rooms 0",
		"bench --sessions 65":                      "invalid --sessions 65",
		"bench --window 65537":                     "invalid --window 65537",
		"bench --size 0":                           "invalid --size 0",
		"bench --size 32769":                       "invalid --size 32769: must be between 1 and 32768",
		"bench --seconds NaN":                      "invalid --seconds NaN",
		"bench --messages 0":                       "invalid --messages 0",
		"bench --messages 1 --seconds 1":           "cannot use --seconds with --messages",
		"bench --warm-up -1s":                      "invalid --warm-up -1s",
		"bench --rate -1":                          "invalid --rate -1",
		"bench --name=":                            "invalid --name \"\"",
		"bench extra":                              "unexpected argument",
		"bench messenger --users 10":               "invalid --connected 2000",
		"bench messenger --mix 20:1":               "must have the form",
		"bench messenger --mix 1:1:1":              "between 2 and 20000 members",
		"bench messenger --mix 2:NaN:1":            "must have a share",
		"bench messenger --populated":              "need --name",
		"bench messenger --realistic --rate 10001": "must be at most 10000",
		"bench messenger --realistic --no-members": "cannot use --realistic",
		"bench messenger --hosts a,-oX":            `invalid --hosts entry "-oX"`,
		"bench messenger --hosts a;b":              `invalid --hosts entry "a;b"`,
		"bench messenger --hosts a --remote ssh":   "must contain {host}",
		"bench host":                               "invalid input",
		"bench broadcast --devices 0":              "invalid --devices 0",
		"bench --messages 1 --window x":            "invalid argument",
		"bench --size 128 --log-level quiet":       "--log-level",
	} {
		if out, status := runHere(t, "", words(args)...); status != exitUsage || !strings.Contains(out, says) {
			t.Errorf("%q: status %d, output %q; want %q", args, status, out, says)
		}
	}
	if out, status := runHere(t, "", "bench"); status != exitFailed || !strings.Contains(out, "start a cluster with \"edge-node dev\"") {
		t.Errorf("without a mesh: status %d, output %q", status, out)
	}
}
