package cli

import (
	"slices"
	"testing"
)

func TestMisspelledVariables(t *testing.T) {
	known := []string{"STARLING_DATA", "STARLING_LISTEN", "STARLING_REGION", "STARLING_REGIONS", "STARLING_ZONE"}
	for name, meant := range map[string]string{
		"STARLING_DTAA":   "STARLING_DATA",
		"STARLING_LISTN":  "STARLING_LISTEN",
		"STARLNG_LISTEN":  "STARLING_LISTEN",
		"starling_data":   "STARLING_DATA",
		"STARLING_REGOIN": "STARLING_REGION",
		"STARLING_REGION": "",
		"STARLING_LONG":   "",
		"STARLING_PORT":   "", // Kubernetes sets it for a Service named starling
		"PATH":            "",
	} {
		var want []string
		if meant != "" {
			want = []string{"unknown environment variable " + name + " is ignored; did you mean " + meant + "?"}
		}
		if got := MisspelledVariables([]string{name + "=secret"}, known); !slices.Equal(got, want) {
			t.Errorf("%s: warnings = %q, want %q", name, got, want)
		}
	}
}
