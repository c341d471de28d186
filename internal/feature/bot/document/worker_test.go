//go:build e2e

package document

import (
	"bytes"
	"errors"
	"fmt"
	"image"
	"image/png"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/internal/feature/function/sandbox"
)

func TestMain(m *testing.M) {
	if !sandbox.IsTask() {
		m.Run()
	} else if err := Serve(os.Stdin, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// craftedPDF has a table of objects that begins with a number, and names itself as its predecessor.
func craftedPDF(firstObject int) []byte {
	return fmt.Appendf(nil, "%%PDF-1.7\nxref\n%d 1\n0000000000 00000 n \ntrailer\n<</Size 1/Prev 9>>%100s\nstartxref\n9\n%%%%EOF", firstObject, "")
}

func TestWorkerLimits(t *testing.T) {
	defer func(d time.Duration) { workerTimeout = d }(workerTimeout)
	workerTimeout = time.Minute
	worker, request := os.Args[:1], Request{Name: "a", Tokens: 1000}
	for want, data := range map[string][]byte{
		"exceeded its 256 MiB":    craftedPDF(50_000_000),
		"more than 4 MiB of text": []byte(strings.Repeat("word ", 1<<20)),
	} {
		_, err := Read(t.Context(), worker, request, data)
		if _, ok := errors.AsType[Unreadable](err); !ok || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	if got, err := Read(t.Context(), worker, request, []byte("<html><h1>Title</h1>")); got != "# Title" {
		t.Errorf("got %q, %v", got, err)
	}
	workerTimeout = 300 * time.Millisecond
	start := time.Now()
	if _, err := Read(t.Context(), worker, request, craftedPDF(0)); !errors.Is(err, Unreadable("reading it takes more than 300ms")) || time.Since(start) > 25*time.Second {
		t.Errorf("an endless file: got %v after %v", err, time.Since(start))
	}
}

func TestWorkerCutsTallImages(t *testing.T) {
	var file bytes.Buffer
	_ = png.Encode(&file, image.NewGray(image.Rect(0, 0, 40, 5000)))
	if tiles, err := ReadImage(t.Context(), os.Args[:1], file.Bytes(), 1<<20); len(tiles) != 3 {
		t.Errorf("got %d tiles, %v", len(tiles), err)
	}
	if _, err := ReadImage(t.Context(), os.Args[:1], file.Bytes()[:60], 1<<20); err == nil {
		t.Error("a truncated image gives no error")
	}
}
