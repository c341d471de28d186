package doctext

import (
	"archive/zip"
	"bytes"
	"cmp"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/starling-im/starling/internal/textfile"
)

// docx reads the parts of an Office Open XML package.
type docx struct {
	archive *zip.Reader
	left    int64 // bytes that may still be decompressed
}

func docxText(data []byte) (string, error) {
	archive, err := zip.NewReader(bytes.NewReader(data), int64(len(data)))
	if err != nil && !errors.Is(err, zip.ErrInsecurePath) {
		return "", errors.New("the DOCX or ZIP file is truncated or damaged")
	}
	d := &docx{archive, maxExpandedBytes}
	main := d.mainPart()
	if _, err := fs.Stat(archive, main); err != nil || !strings.HasPrefix(main, "word/") {
		return "", errors.New("this is a ZIP archive or an Office file other than DOCX: unpack it, or save it as DOCX or PDF")
	}
	body := docxBody{headings: d.headingStyles()}
	for _, part := range []string{main, "word/footnotes.xml", "word/endnotes.xml"} {
		if err := d.read(part, body.visit); errors.Is(err, errExpanded) {
			return "", err
		} else if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return "", fmt.Errorf("the DOCX file is damaged: %s: %w", part, err)
		}
	}
	return body.text.String(), nil
}

// read calls visit with each token of an XML part. If visit returns false for the start of an element, its content is skipped.
func (d *docx) read(part string, visit func(xml.Token) bool) error {
	f, err := d.archive.Open(part)
	if err != nil {
		return err
	}
	defer f.Close()
	if info, err := f.Stat(); err == nil { // package zip holds a file to its declared size
		if d.left -= info.Size(); d.left < 0 || info.Size() < 0 {
			return errExpanded
		}
	}
	decoder := xml.NewDecoder(textfile.Transcode(f))
	decoder.CharsetReader = func(_ string, r io.Reader) (io.Reader, error) { return r, nil } // only UTF-8 and UTF-16 are allowed
	for {
		token, err := decoder.Token()
		if err == nil && !visit(token) {
			err = decoder.Skip()
		}
		if err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
	}
}

func attribute(e xml.StartElement, name string) string {
	if i := slices.IndexFunc(e.Attr, func(a xml.Attr) bool { return a.Name.Local == name }); i >= 0 {
		return e.Attr[i].Value
	}
	return ""
}

// mainPart returns the name of the document's body, which Word for the web calls document2.xml.
func (d *docx) mainPart() string {
	main := "word/document.xml"
	_ = d.read("_rels/.rels", func(token xml.Token) bool { // without it, the usual name is tried
		if e, ok := token.(xml.StartElement); ok && strings.HasSuffix(attribute(e, "Type"), "/officeDocument") {
			main = path.Clean("/" + attribute(e, "Target"))[1:]
		}
		return true
	})
	return main
}

// headingStyles returns the heading level of each style ID that has one. IDs are translated, but names are not.
func (d *docx) headingStyles() map[string]int {
	levels, id := map[string]int{}, ""
	_ = d.read("word/styles.xml", func(token xml.Token) bool { // without it, headings are paragraphs
		switch e, _ := token.(xml.StartElement); e.Name.Local {
		case "style":
			id = attribute(e, "styleId")
		case "name":
			name := strings.ToLower(attribute(e, "val"))
			if number, ok := strings.CutPrefix(name, "heading "); ok {
				levels[id], _ = strconv.Atoi(number)
			} else if name == "title" {
				levels[id] = 1
			}
		case "outlineLvl":
			levels[id] = cmp.Or(levels[id], outlineLevel(e))
		}
		return true
	})
	return levels
}

// outlineLevel converts Word's levels, which count from 0, with 9 for body text.
func outlineLevel(e xml.StartElement) int {
	if n, err := strconv.Atoi(attribute(e, "val")); err == nil && n >= 0 && n < 9 {
		return n + 1
	}
	return 0
}

// docxBody collects the text of WordprocessingML. A table has one line per row.
type docxBody struct {
	writer
	headings map[string]int
	tables   int // the depth of nesting
	inText   bool
}

func (b *docxBody) visit(token xml.Token) bool {
	switch t := token.(type) {
	case xml.StartElement:
		return b.start(t)
	case xml.CharData:
		if b.inText {
			b.words(string(t))
		}
	case xml.EndElement:
		switch b.inText = false; t.Name.Local {
		case "p":
			b.prefix = ""
			b.separateOutsideTables(paragraph)
		case "tbl":
			b.tables--
			b.separateOutsideTables(paragraph)
		}
	}
	return true
}

func (b *docxBody) start(e xml.StartElement) bool {
	level := 0
	switch e.Name.Local {
	case "del", "moveFrom", "pPrChange", "Fallback", "rt", "tabs": // deleted text, second copies of text boxes, readings, tab stops
		return false
	case "t":
		b.inText = true
	case "p":
		b.separateOutsideTables(paragraph)
	case "tab", "ptab", "br", "cr":
		b.separate(space)
	case "noBreakHyphen":
		b.words("-")
	case "tbl":
		b.tables++
	case "tr":
		b.separate(line)
	case "tc":
		b.separate(cell)
	case "numPr":
		if b.tables == 0 {
			b.prefix = cmp.Or(b.prefix, "- ")
		}
	case "pStyle":
		level = b.headings[attribute(e, "val")]
	case "outlineLvl":
		level = outlineLevel(e)
	}
	if level > 0 && b.tables == 0 {
		b.prefix = headingMarks(level)
	}
	return true
}

func (b *docxBody) separateOutsideTables(separator string) {
	if b.tables > 0 {
		separator = space
	}
	b.separate(separator)
}
