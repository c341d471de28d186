//go:build compat

package compat

import (
	"path/filepath"
	"strings"
	"testing"
)

func TestSchemas(t *testing.T) {
	t.Parallel()
	old, now := released(t).source, current(t).source
	for _, schema := range []string{"wire", "api/v1"} {
		// The released rules apply, so that relaxing buf.yaml cannot hide a break.
		rules := readFile(t, old, schema, "buf.yaml")
		cmd := command(filepath.Join(now, schema), "buf", "breaking", "--config", rules, "--against", filepath.Join(old, schema))
		if out, err := output(cmd); err != nil {
			t.Errorf("schema %s is incompatible:\n%s%v", schema, out, err)
		}
	}
}

func TestQueryNames(t *testing.T) {
	t.Parallel()
	old, err := baseline.artifact("actions")
	must(t, err)
	requireKept(t, actionSurface(readFile(t, old)), actionSurface(run(t, "", "go", "run", "testdata/actions.go")), 116)
}

// actionSurface parses a list of the queries, frames and admin routes in the permission table.
func actionSurface(list string) surface {
	s := surface{}
	for _, action := range strings.Fields(list) {
		s[action] = ""
	}
	return s
}
