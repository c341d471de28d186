package doctext

import (
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestFilesOfRealProducers(t *testing.T) {
	const policy = "Refund policy Our office refunds the first payment within fourteen days, if the café has not shipped the order yet. " +
		"退款会在十四天内原路退回，大额订单需要人工审核，请耐心等待客服的通知。 "
	const pdf = policy + "Plan Price Basic 12 €"
	for name, want := range map[string]string{
		"chromium.pdf": pdf, "libreoffice.pdf": pdf, "cairo.pdf": pdf, "reportlab.pdf": pdf,
		"libreoffice.docx": "# " + policy + "Plan | Price Basic | 12 €",
		"chromium-rtl.pdf": "שלום עולם גדול مرحبا بالعالم الكبير لا Spaced heading text " +
			"First column has several words that wrap around here. Second column also has words which wrap around.",
	} {
		text, err := Read(filepath.Join("testdata", name))
		if got := strings.Join(strings.Fields(text), " "); err != nil || got != want {
			t.Errorf("%s gives %q, %v", name, text, err)
		}
	}
}

// zipOf returns an archive with pairs of name and content.
func zipOf(pairs ...string) string {
	var data bytes.Buffer
	w := zip.NewWriter(&data)
	for ; len(pairs) > 0; pairs = pairs[2:] {
		f, _ := w.Create(pairs[0])
		_, _ = f.Write([]byte(pairs[1]))
	}
	_ = w.Close()
	return data.String()
}

// pdfOf returns a PDF with one page, whose font F and form X are as given. The form's content is that of the page.
func pdfOf(content, font string) string {
	stream := func(data string) string {
		return fmt.Sprintf("<</Subtype/Form/Length %d>>\nstream\n%s\nendstream", len(data), data)
	}
	file, xref := "%PDF-2.0\n", "xref\n0 6\n0000000000 65535 f \n"
	for i, object := range []string{
		"<</Pages 2 0 R>>", "<</Kids[3 0 R]/Resources<</Font<</F<<" + font + ">>>>/XObject<</X 4 0 R>>>>>>", "<</Contents 4 0 R>>", stream(content),
		stream("1 beginbfrange <0001> <0003> <4E00> <0004> <0004> [<00660069>] endbfrange"),
	} {
		xref += fmt.Sprintf("%010d 00000 n \n", len(file))
		file += fmt.Sprintf("%d 0 obj\n%s\nendobj\n", i+1, object)
	}
	return fmt.Sprintf("%s%strailer\n<</Root 1 0 R/Size 6>>\nstartxref\n%d\n%%%%EOF\n\x00\x00", file, xref, len(file))
}

func TestExtract(t *testing.T) {
	for _, c := range []struct{ name, data, want string }{
		{"a.md", "\xef\xbb\xbf# Title\r\n\r\n\x1b[31mred\x07x\r\n", "# Title\n\nred x"},
		{"a.TXT", "\xff\xfeh\x00\xe9\x00", "hé"},
		{"a.html", `<title>T</title><script>bad()</script><style>p{}</style><nav>menu</nav><h2>A <i>b</i></h2><p>x&amp;<b>y</b><br>z<p hidden>no<ul><li>one<li><p>two</ul>`,
			"T\n\n## A b\n\nx&y\nz\n\n- one\n\n- two"},
		{"a.htm", "<table><tr><th>a<th>b<tr><td><p>1<p>2<td>3</table><pre># c\n  d</pre>", "a | b\n1 2 | 3\n\n```\n# c\n  d\n```"},
		{"page", "<!DOCTYPE html><meta charset=gb2312><script src=x />\xcd\xcb\xbf\xee", "退款"},
		{"a.html", `<meta http-equiv="Content-Type" content="text/html; charset=iso-8859-1">caf` + "\xe9 \x80", "café €"},
		{"a.html", "<meta charset=gb2312>退款", "退款"},
		{"a.docx", zipOf(
			"_rels/.rels", `<r><R Type="x/officeDocument" Target="/word/document2.xml"/></r>`,
			"word/styles.xml", `<s><style styleId="berschrift2"><name val="heading 2"/></style></s>`,
			"word/document2.xml", `<d><p><pStyle val="berschrift2"/><t>T</t></p><p><t>a</t><del><t>old</t></del><t>b</t><tab/><t>c</t><instrText>PAGE</instrText></p></d>`,
			"word/footnotes.xml", `<f><p><t>note</t></p></f>`,
		), "## T\n\nab c\n\nnote"},
		{"a.pdf", pdfOf(`BT /F 10 Tf 12 TL [(W)80(ord)-333(\014ts \(in\) hy-)]TJ (phens)' ET BI /W 1 ID ((EI`+"\x00\nEI Q BT 0 -90 Td (end)Tj ET", "/Encoding<</Differences[12/fi]>>"),
			"Word fits (in) hyphens\n\nend"},
		{"a.pdf", pdfOf("BT /F 10 Tf <00010002 0004>Tj /Span<</ActualText(x)>>BDC <00090009>Tj EMC ET", "/Subtype/Type0/ToUnicode 5 0 R"), "一丁fix"},
	} {
		if got, err := Extract(c.name, []byte(c.data)); err != nil || got != c.want {
			t.Errorf("%s gives %q, %v, want %q", c.name, got, err, c.want)
		}
	}
}

func TestErrorsNameFileAndCause(t *testing.T) {
	file := func(name string) string {
		data, err := os.ReadFile(filepath.Join("testdata", name))
		if err != nil {
			t.Fatal(err)
		}
		return string(data)
	}
	var bomb bytes.Buffer
	w := zip.NewWriter(&bomb)
	_, _ = w.CreateRaw(&zip.FileHeader{Name: "word/document.xml", Method: zip.Deflate, UncompressedSize64: maxExpandedBytes + 1})
	_ = w.Close()
	for _, c := range []struct{ name, data, want string }{
		{"a.md", "", "is empty"},
		{"a.html", "<script>x</script>", "has no text"},
		{"a.txt", "caf\xe9", "not UTF-8"},
		{"a.html", "caf\xe9", "not UTF-8"},
		{"a.png", "\x89PNG\r\n\x1a\n\x00", "binary file"},
		{"a.doc", "\xd0\xcf\x11\xe0\xa1", "old Office format"},
		{"a.xlsx", zipOf("xl/workbook.xml", ""), "other than DOCX"},
		{"a.docx", file("libreoffice.docx")[:900], "truncated"},
		{"a.docx", zipOf("word/document.xml", "<d><t>x"), "damaged"},
		{"a.docx", bomb.String(), "expands to more than"},
		{"a.pdf", "<html>Not found", "not PDF"},
		{"a.pdf", file("scanned.pdf"), "scanned"},
		{"a.pdf", file("encrypted.pdf"), "encrypted"},
		{"a.pdf", file("reportlab.pdf")[:2000], "truncated"},
		{"a.pdf", "%PDF-1.4\nnothing\n%%EOF", "damaged"},
		{"a.pdf", pdfOf("/X Do", ""), "nested too deeply"},
		{"a.pdf", pdfOf("/F 9 Tf <0001>Tj", "/Subtype/Type0"), "do not say which characters"},
		{"a.pdf", pdfOf("/F 9 Tf", "/Subtype/Type0/DescendantFonts[<</W["+strings.Repeat("0 65535 1 ", 130)+"]>>]"), "expands to more than"},
	} {
		if text, err := Extract(c.name, []byte(c.data)); err == nil || !strings.HasPrefix(err.Error(), c.name) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s gives %q, %v, want %q", c.name, text, err, c.want)
		}
	}
}

func TestCyclicPDFEndsAtTheDeadline(t *testing.T) {
	file := pdfOf("", "")
	file = strings.Replace(file, "/Size 6", fmt.Sprint("/Size 6/Prev ", strings.Index(file, "xref")), 1)
	if _, err := pdfText([]byte(file), false, time.Now().Add(20*time.Millisecond)); !errors.Is(err, errTimeout) {
		t.Errorf("got %v", err)
	}
}

func FuzzExtract(f *testing.F) {
	f.Add("a.html", "<table><td><h1>x<pre>y")
	f.Add("a.docx", "<d><tbl><tc><p><t>x</t></p></tc></tbl></d>")
	f.Add("a.pdf", `q BT /F 1 Tf [(a\1)3<4>]TJ /S<</ActualText(b)>>BDC EMC 1 2 (c)" ET Q BI ID x EI`)
	f.Fuzz(func(t *testing.T, name, content string) {
		switch name {
		case "a.docx":
			content = zipOf("word/document.xml", content)
		case "a.pdf":
			content = pdfOf(content, "")
		}
		text, err := Extract(name, []byte(content))
		if err == nil && (text == "" || text != clean(text)) || err != nil && strings.Contains(err.Error(), "runtime error") {
			t.Errorf("got %q, %v", text, err)
		}
	})
}
