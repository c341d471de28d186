package doctext

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/ledongthuc/pdf"
)

// The library supplies a PDF's objects and streams. Its own text extraction is not used: it
// loses the spaces between words and the text of forms, and decompresses without a limit.

const (
	// pdfTimeout limits the time for one file.
	pdfTimeout = 30 * time.Second
	// maxNesting limits the depth of the page tree, of forms, and of arrays.
	maxNesting = 32
)

var (
	errTimeout   = fmt.Errorf("reading the PDF takes more than %v: it is damaged or too complex", pdfTimeout)
	errXFA       = errors.New("the PDF is a dynamic XFA form, whose pages only some viewers can build: print it to a new PDF")
	errEncrypted = errors.New("the PDF is encrypted: save a copy without a password or restrictions")
)

// pdfFile is the state of one extraction. Like the library, its methods panic if they cannot go on.
type pdfFile struct {
	data     *bytes.Reader
	deadline time.Time
	left     int64 // bytes that may still be decompressed
	fonts    map[string]*font
	out      layout
	glyphs   []glyph // of the current page, up to maxLabelGlyphs
	comments bool    // whether to read them
}

// ReadAt ends the library's loops over cyclic references, at the deadline.
func (f *pdfFile) ReadAt(p []byte, offset int64) (int, error) {
	f.checkTime()
	return f.data.ReadAt(p, offset)
}

func (f *pdfFile) checkTime() {
	if time.Now().After(f.deadline) {
		panic(errTimeout)
	}
}

func pdfText(data []byte, comments bool, deadline time.Time) (string, error) {
	end := bytes.LastIndex(data, []byte("%%EOF"))
	if end < len("%PDF-1.7\n") {
		return "", errors.New("the PDF is truncated or damaged: its end marker is missing")
	}
	// The library rejects version 2.0, which has the same syntax, and anything after the end marker.
	data = bytes.Clone(data[:end+len("%%EOF")])
	copy(data, "%PDF-1.7\n")
	f := &pdfFile{data: bytes.NewReader(data), deadline: deadline, comments: comments, left: maxExpandedBytes, fonts: map[string]*font{}}
	err := f.readPages()
	text := clean(f.out.String())
	switch {
	case errors.Is(err, errTimeout), errors.Is(err, errExpanded), errors.Is(err, errXFA):
		return "", err
	case (err != nil || text == "") && bytes.Contains(data, []byte("/Encrypt")):
		return "", errEncrypted
	case err != nil:
		return "", fmt.Errorf("the PDF is damaged or uses an unsupported feature (%.100q): print it to a new PDF", err.Error())
	case f.out.unknown > f.out.known:
		return "", errors.New("the fonts of the PDF do not say which characters they show: run OCR on it, or add the original document")
	case text == "", f.out.known == 0:
		return "", errors.New("the PDF has no text, and is probably scanned: run OCR on it first")
	}
	return text, nil
}

func (f *pdfFile) readPages() (err error) {
	defer func() {
		if r := recover(); r != nil {
			if err, _ = r.(error); err == nil {
				err = fmt.Errorf("%v", r)
			}
		}
	}()
	r, err := pdf.NewReader(f, f.data.Size())
	if err != nil {
		return err
	}
	if r.Trailer().Key("Root").Key("NeedsRendering").Bool() {
		return errXFA
	}
	root := r.Trailer().Key("Root").Key("Pages")
	if root.IsNull() {
		return errors.New("no pages")
	}
	f.readPageTree(root, pdf.Value{}, 0)
	return nil
}

func (f *pdfFile) readPageTree(node, resources pdf.Value, depth int) {
	if f.checkTime(); depth > maxNesting {
		panic("the page tree is too deep")
	}
	if own := node.Key("Resources"); !own.IsNull() {
		resources = own
	}
	kids := node.Key("Kids")
	for i := range kids.Len() {
		f.readPageTree(kids.Index(i), resources, depth+1)
	}
	if contents := node.Key("Contents"); !contents.IsNull() {
		f.out.endPage()
		f.interpret(f.stream(contents), resources, graphicsState{ctm: identity, scale: 1}, 0)
	}
	f.readAnnotations(node)
	f.glyphs = f.glyphs[:0]
}

// stream returns the decoded data of a stream, or of an array of streams.
func (f *pdfFile) stream(v pdf.Value) []byte {
	streams := []pdf.Value{v}
	for i := range v.Len() {
		streams = append(streams, v.Index(i))
	}
	var data bytes.Buffer
	for _, s := range streams {
		if s.Kind() != pdf.Stream {
			continue
		}
		n, err := data.ReadFrom(io.LimitReader(s.Reader(), f.left+1))
		if f.left -= n; f.left < 0 {
			panic(errExpanded)
		}
		if err != nil && !errors.Is(err, io.ErrUnexpectedEOF) { // some producers omit the checksum
			panic(err)
		}
		data.WriteByte('\n')
	}
	return data.Bytes()
}
