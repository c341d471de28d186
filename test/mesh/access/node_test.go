package access_test

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// adminRoutes returns the names of the privileged routes of the admin socket.
func adminRoutes(t *testing.T) (all []string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(simcluster.RepoRoot, "internal/gateway/httpserver/admin.go"))
	ok(t, err)
	for _, m := range regexp.MustCompile(`audited\("(\w+)"`).FindAllStringSubmatch(string(text), -1) {
		all = append(all, m[1])
	}
	return all
}
