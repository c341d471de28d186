package picture

import (
	"bytes"
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

func TestVideoWithoutLocation(t *testing.T) {
	files := samples(t, "video/*")
	for name, file := range files {
		want := files[strings.TrimSuffix(name, ".want")+".want"]
		view, err := WithoutLocation(bytes.NewReader(file), int64(len(file)))
		if err != nil || !IsVideo(file) {
			t.Fatalf("%s is not read as a video: %v", name, err)
		}
		if iotest.TestReader(view, want) != nil {
			t.Errorf("%s has the wrong result", name)
		}
	}
	for name, photo := range samples(t, "location/*") {
		if IsVideo(photo) {
			t.Errorf("%s is taken for a video", name)
		}
	}
}

func TestTruncatedVideoKeepsItsSize(t *testing.T) {
	file := samples(t, "video/*")["testdata/video/keys.mov"]
	if len(file) == 0 {
		t.Fatal("the sample is missing")
	}
	for size := range len(file) {
		view, err := WithoutLocation(bytes.NewReader(file[:size]), int64(size))
		if err != nil {
			t.Fatalf("%d bytes: %v", size, err)
		}
		if got, err := io.ReadAll(view); err != nil || len(got) != size {
			t.Fatalf("%d bytes give %d: %v", size, len(got), err)
		}
	}
}

func TestVideoWithEndlessBoxesIsRefused(t *testing.T) {
	file := bytes.Repeat([]byte("\x00\x00\x00\x08wide"), maxBoxes+1)
	if _, err := WithoutLocation(bytes.NewReader(file), int64(len(file))); err == nil {
		t.Error("the video passes although its end was not searched")
	}
}
