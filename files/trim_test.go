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

// Alice may have scheduled the file, whether or not she has also sent it.
func TestLaterUploadersKeepAnEarlierOne(t *testing.T) {
	for sent, others := range map[bool]int{true: maxUploaders - 1, false: 2 * maxUploaders} {
		uploads := []Upload{{User: "alice", Said: sent}}
		for i := range others {
			uploads = trimUploads(append(uploads, Upload{User: fmt.Sprint(i), Said: true}))
		}
		if len(uploads) != maxUploaders || uploads[0].User != "alice" {
			t.Errorf("%d uploads are left, and the first is %+v", len(uploads), uploads[0])
		}
	}
}
