package files

import (
	"archive/zip"
	"bytes"
	"testing"
)

func zipOf(t *testing.T, names ...string) string {
	var b bytes.Buffer
	w := zip.NewWriter(&b)
	for _, name := range names {
		if _, err := w.Create(name); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func TestTypes(t *testing.T) {
	const (
		png  = "\x89PNG\r\n\x1a\n"
		mp4  = "\x00\x00\x00\x18ftypisom\x00\x00\x00\x00isomiso2"
		heic = "\x00\x00\x00\x18ftypheic\x00\x00\x00\x00mif1heic"
		webm = "\x1a\x45\xdf\xa3\x87\x42\x82\x84webm\x00\x00"
		ole  = "\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1\x00"
		svg  = "<svg xmlns='http://www.w3.org/2000/svg'>"
		xlsx = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet"
		html = "text/html; charset=utf-8"
		text = "text/plain; charset=utf-8"
	)
	archive := zipOf(t, "a.txt")
	for _, x := range []struct {
		begin, claimed, want string
		inline               bool
	}{
		// The claim fits the container.
		{mp4, "audio/mp4", "audio/mp4", true},
		{mp4, "video/quicktime", "video/quicktime", true},
		{webm, "Audio/WebM;codecs=opus", "audio/webm", true},
		{webm, "video/x-matroska", "video/x-matroska", true},
		{"OggS\x00", "audio/ogg", "audio/ogg", true},
		{"RIFF\x00\x00\x00\x00WAVEfmt ", "audio/x-wav", "audio/x-wav", true},
		{archive, xlsx, xlsx, false},
		{archive, "application/epub+zip", "application/epub+zip", false},
		{archive, "application/vnd.apple.pkpass", "application/vnd.apple.pkpass", false},
		{ole, "application/msword", "application/msword", false},
		{"II*\x00\x08\x00\x00\x00", "image/x-adobe-dng", "image/x-adobe-dng", true},
		{"BMI,age\n22,31\n", "text/csv", "text/csv", false},
		{"ID3,name\n1,x\n", "text/csv", "text/csv", false},
		{"MZ is a code\n", "text/plain", text, true},
		{`{"a":1}`, "text/plain", text, true},
		{"<p>title</p>\n# notes", "text/markdown", "text/markdown", false},
		{"caf\xe9", "text/plain; charset=windows-1252", "text/plain; charset=windows-1252", true},
		{"a: 1\n", "application/yaml", "application/yaml", false},
		{"\x00\x01\x02", "audio/mpeg", "audio/mpeg", true},
		{"\x00\x01\x02", "application/x-secret", "application/x-secret", false},
		// There is no claim, or it does not fit.
		{mp4, "", "video/mp4", true},
		{mp4, "audio/webm", "audio/mp4", true},
		{heic, "video/mp4", "image/heic", true},
		{zipOf(t, "[Content_Types].xml", "xl/workbook.xml"), binaryType, xlsx, false},
		{archive, "image/png", "application/zip", false},
		{archive, "application/pdf", "application/zip", false},
		{png, "image/jpeg", "image/png", true},
		{png, "text/html", "image/png", true},
		{"hello", "video/mp4", text, true},
		{"hello", "not a type", text, true},
		{"", "", plainType, true},
		// Nothing that a browser executes is inline.
		{"<html>", "image/png", html, false},
		{"<html>", "text/plain", html, false},
		{"<html>", "video/x-unknown", html, false},
		{"hello <script>", "text/html", "text/html", false},
		{svg, "image/svg+xml", "image/svg+xml", false},
		{svg, "image/png", "image/svg+xml", false},
		{"<?xml version='1.0'?>" + svg, "", "image/svg+xml", false},
		{"%PDF-1.7\n\x00", "image/png", "application/pdf", false},
		{"\x00\x01\x02", "image/svg+xml", binaryType, false},
	} {
		if got := typeOf([]byte(x.begin), x.claimed); got != x.want || safeInline(got) != x.inline {
			t.Errorf("%.24q claimed as %q: got %s, inline %v; want %s, inline %v", x.begin, x.claimed, got, safeInline(got), x.want, x.inline)
		}
	}
}

func TestCodeIsServedWithoutItsType(t *testing.T) {
	h := newFixture(t)
	for content, claimed := range map[string]string{"alert(1)": "text/javascript", "a{}": "text/css", "\x00asm\x01\x00\x00\x00": ""} {
		id := h.putAs(Signed{Room: "lobby", User: "eve", Name: "x", Type: claimed}, content)
		header := h.request(0, "GET", h.link("bob", "lobby", id), nil, 0).Header()
		if header.Get("Content-Type") != binaryType || header.Get("Content-Disposition") != "attachment; filename=x" {
			t.Errorf("%q is served with %v", content, header)
		}
	}
}
