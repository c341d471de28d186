// Package document turns a file that a user has attached into text or images for a prompt.
//
// The file is untrusted, and the PDF library has no bound on memory. So each file is parsed by a
// worker process of its own, which also chooses the passages of a long text. The node handles only
// the file's bytes and the bounded result.
package document

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"regexp"
	"strings"
	"time"

	"github.com/starling-im/starling/internal/feature/function/sandbox"
	"github.com/starling-im/starling/internal/feature/knowledge/doctext"
	"github.com/starling-im/starling/internal/picture"
)

const (
	// MaxFileBytes limits a file, and maxTextBytes the text in it.
	MaxFileBytes, maxTextBytes = 20 << 20, 4 << 20
	// workerHeapBytes limits the memory of one file's worker.
	workerHeapBytes = 256 << 20
	// maxTokens limits the result.
	maxTokens = 128 << 10
	// maxResponseBytes holds maxTokens of four characters, each escaped for JSON.
	maxResponseBytes = 32 * maxTokens
	// maxImageBytes limits the result for an image, which must fit a response in base64.
	maxImageBytes = maxResponseBytes * 2 / 3
)

// workerTimeout limits the time for one file. Tests change it.
var workerTimeout = 20 * time.Second

// Request says what is wanted of a file.
type Request struct {
	Name string
	// Tokens limits the result. Question and the Earlier turns choose the parts of a longer text.
	Tokens   int
	Question string
	Earlier  []string
	// ImageBytes is set if the file is an image, and limits the result.
	ImageBytes int
}

type response struct {
	Text, Problem string
	Images        [][]byte
}

// Unreadable is an error that lies in the file. It quotes neither its name nor its content.
type Unreadable string

// Error implements error.
func (u Unreadable) Error() string { return string(u) }

// Supported reports whether a file's name or media type is that of a document.
func Supported(name, mediaType string) bool {
	mediaType, _, _ = strings.Cut(mediaType, ";")
	return doctext.IsDocument(name) || strings.HasPrefix(mediaType, "text/") || documentType.MatchString(mediaType)
}

var documentType = regexp.MustCompile(`^application/(pdf|.*json|.*xml|.*yaml|.*wordprocessingml\.document)$`)

// Read returns the text of a file. worker is the command line of a program that calls Serve.
// Without one, Read accepts only plain text, which needs no parser.
func Read(ctx context.Context, worker []string, r Request, data []byte) (string, error) {
	if len(worker) == 0 {
		if !doctext.IsPlain(r.Name, data) {
			return "", Unreadable("this server has no worker process, so it reads only plain text")
		}
		return extract(r, data).result()
	}
	got, err := runWorker(ctx, worker, r, data)
	if err != nil {
		return "", err
	}
	return got.result()
}

// ReadImage returns the picture.Tiles of an image, within a number of bytes. It needs a worker.
func ReadImage(ctx context.Context, worker []string, data []byte, limit int) ([][]byte, error) {
	got, err := runWorker(ctx, worker, Request{ImageBytes: min(limit, maxImageBytes)}, data)
	if err == nil {
		_, err = got.result()
	}
	return got.Images, err
}

func runWorker(ctx context.Context, worker []string, r Request, data []byte) (got response, err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, workerTimeout, Unreadable(fmt.Sprintf("reading it takes more than %v", workerTimeout)))
	defer cancel()
	header, _ := json.Marshal(r) // strings and numbers
	output, err := sandbox.RunTask(ctx, worker, io.MultiReader(bytes.NewReader(header), bytes.NewReader(data)), maxResponseBytes, workerHeapBytes)
	switch {
	case ctx.Err() != nil:
		return got, context.Cause(ctx)
	case errors.Is(err, sandbox.ErrTaskFailed):
		return got, fmt.Errorf("%w: %w", Unreadable(fmt.Sprintf("it is damaged, or needs more than %d MiB of memory", workerHeapBytes>>20)), err)
	case err != nil:
		return got, err
	}
	if err := json.Unmarshal(output, &got); err != nil {
		return got, fmt.Errorf("invalid response of the worker: %w", err)
	}
	return got, nil
}

func (r response) result() (string, error) {
	if r.Problem != "" {
		return "", Unreadable(r.Problem)
	}
	return r.Text, nil
}

// Serve is the body of a worker process for which sandbox.IsTask is true.
func Serve(in io.Reader, out io.Writer) error {
	return sandbox.ServeTask(workerHeapBytes, 2*workerTimeout, func() error {
		var r Request
		decoder := json.NewDecoder(in)
		if err := decoder.Decode(&r); err != nil {
			return err
		}
		data, err := io.ReadAll(io.MultiReader(decoder.Buffered(), in))
		if err != nil {
			return err
		}
		return json.NewEncoder(out).Encode(extract(r, data))
	})
}

// details matches the parts of doctext's errors that name the file or quote a parser.
var details = regexp.MustCompile(`(?s)^file\S* | \(.*\)`)

func extract(r Request, data []byte) response {
	if r.ImageBytes > 0 {
		tiles, err := picture.Tiles(data, workerHeapBytes/2, r.ImageBytes)
		if err != nil {
			return response{Problem: "the image is damaged or too large"}
		}
		return response{Images: tiles}
	}
	name := "file"
	if doctext.IsDocument(r.Name) || doctext.IsMail(r.Name) {
		name += path.Ext(r.Name)
	}
	text, caveat, err := doctext.ExtractAttached(name, data)
	switch {
	case err != nil:
		return response{Problem: fmt.Sprintf("%.200s", details.ReplaceAllString(err.Error(), ""))}
	case len(text) > maxTextBytes:
		return response{Problem: fmt.Sprintf("it has more than %d MiB of text", maxTextBytes>>20)}
	case caveat != "":
		return response{Text: "(" + caveat + ")\n" + excerpt(text, r)}
	}
	return response{Text: excerpt(text, r)}
}
