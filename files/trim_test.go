package files

import (
	"context"
	"fmt"
	"testing"
	"time"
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

func TestFileAwaitsADroppedUploader(t *testing.T) {
	now := time.Now()
	f := New(Config{
		Now: func() time.Time { return now }, TrackUploads: func() bool { return true },
		Find:       func(context.Context, Record) (Found, error) { return Found{}, nil },
		FindUpload: func(context.Context, Record, Upload) (Found, error) { return Found{}, nil },
	})
	r := Record{Said: true}
	expect := func(leaving bool) {
		t.Helper()
		if got, err := f.checkReferences(t.Context(), r); err != nil || got.Leaving != leaving {
			t.Fatalf("with %d uploads: Leaving = %t, %v", len(r.Uploads), got.Leaving, err)
		}
	}
	for i := range maxUploaders + 1 {
		r = f.withUploads(r, append(r.Uploads, Upload{User: fmt.Sprint(i), Said: true}))
		expect(i < maxUploaders)
	}
	now = now.Add(maxAwaitedAge)
	expect(true)
}
