package files_test

import (
	"slices"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

func fileStatus(w *simcluster.World, at string) (s admin.FileStatusInfo) {
	w.T.Helper()
	ok(w.T, w.Ask(at, admin.FileStatus.Name, &s))
	return s
}

// expectFileFindings checks the doctor's findings about files and the bucket, after a new audit.
func expectFileFindings(w *simcluster.World, at string, want ...string) {
	w.T.Helper()
	status := fileStatus(w, at)
	var got []string
	for _, f := range w.Diagnose(at).Findings {
		if f.Subject == "files" || f.Code == "bucket_unreachable" {
			got = append(got, f.Code)
		}
	}
	if !slices.Equal(got, want) {
		w.T.Errorf("got the findings %v, want %v; status: %+v", got, want, status)
	}
}
