package files

import (
	"fmt"
	"testing"
)

func TestOneUserCannotPushOutOtherUploads(t *testing.T) {
	uploads := []Upload{{User: "alice", Name: "report.pdf"}}
	for i := range 2 * maxUploads {
		uploads = trimUploads(append(uploads, Upload{User: "eve", Name: fmt.Sprint(i, ".exe")}))
	}
	if len(uploads) != maxUploads || uploads[0].User != "alice" {
		t.Errorf("%d uploads are left, and the first is %+v", len(uploads), uploads[0])
	}
}
