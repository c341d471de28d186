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
	requireKept(t, actionSurface(t, released(t)), actionSurface(t, current(t)), 116)
}

// actionSurface lists the queries, frames and admin routes in a build's permission table.
func actionSurface(t *testing.T, b build) surface {
	program := filepath.Join(current(t).source, "test", "compat", "testdata", "actions.go")
	s := surface{}
	for _, action := range strings.Fields(run(t, b.source, "go", "run", program)) {
		s[action] = ""
	}
	return s
}
