package textfile

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"encoding/pem"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf16"
)

func inUTF16(order binary.AppendByteOrder, text string) string {
	var b []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		b = order.AppendUint16(b, unit)
	}
	return string(b)
}

func gzipped(text string) string {
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	_, _ = io.WriteString(z, text)
	_ = z.Close()
	return b.String()
}

func write(t *testing.T, data string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(data), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestAcceptedEncodings(t *testing.T) {
	clean := strings.Repeat("René 🐦\n\nสวัสดี \uFFFD a\uFEFFb\n", 3000) // longer than the buffers
	crlf := strings.ReplaceAll(clean, "\n", "\r\n")
	for name, data := range map[string]string{
		"UTF-8":          clean,
		"BOM":            "\uFEFF" + clean,
		"BOM on a line":  strings.ReplaceAll(clean, "René", "\uFEFFRené"),
		"CRLF":           crlf,
		"CR":             strings.ReplaceAll(clean, "\n", "\r"),
		"UTF-16LE":       inUTF16(binary.LittleEndian, "\uFEFF"+crlf),
		"UTF-16BE":       inUTF16(binary.BigEndian, "\uFEFF"+clean),
		"UTF-16 in gzip": gzipped(inUTF16(binary.LittleEndian, "\uFEFF"+crlf)),
	} {
		if got, err := Read(write(t, data)); err != nil || string(got) != clean {
			t.Errorf("%s: Read returned %.40q, %v", name, got, err)
		}
		r, err := NewReader(name, iotest.OneByteReader(strings.NewReader(data)))
		if err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(iotest.OneByteReader(r)); err != nil || string(got) != clean {
			t.Errorf("%s: byte by byte, got %.40q, %v", name, got, err)
		}
	}
}

func TestRejectedEncodings(t *testing.T) {
	whole := gzipped(strings.Repeat("é", 1000))
	for _, tt := range []struct{ data, want string }{
		{"secret\r\n\r\nRen\xe9\r\n", "line 3: found text that is not UTF-8, probably Windows-1252"},
		{gzipped("secret\nRen\xe9"), "line 2: found text that is not UTF-8"},
		{inUTF16(binary.LittleEndian, "secret"), "line 1: found a NUL byte, as in binary data or in UTF-16 without"},
		{"secret\n" + inUTF16(binary.LittleEndian, "appended"), "line 2: found a NUL byte"},
		{inUTF16(binary.LittleEndian, "\uFEFFsecret\n") + "\x3d\xd8a\x00", "line 2: found damaged UTF-16"},
		{inUTF16(binary.BigEndian, "\uFEFFsecret") + "\x00", "line 1: found damaged UTF-16"},
		{"\xff\xfe\x00\x00a\x00\x00\x00", "found UTF-32"},
		{`{\rtf1\ansi secret}`, "found rich text"},
		{"PK\x03\x04", "found a ZIP archive"},
		{whole[:5], "is not a valid gzip file"},
		{whole[:len(whole)-9], "the compressed file is truncated"},
		{whole[:len(whole)-8] + "12345678", "the compressed file is damaged"},
		{strings.Repeat("a", MaxBytes+1), "larger than 16 MiB"},
	} {
		path := write(t, tt.data)
		_, err := Read(path)
		if err == nil || !strings.Contains(err.Error(), tt.want) || !strings.Contains(err.Error(), path) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%.30q: got %v, want the path and %q", tt.data, err, tt.want)
		}
	}
	if _, err := Read(filepath.Join(t.TempDir(), "missing")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("missing file: %v", err)
	}
}

func TestLines(t *testing.T) {
	got, err := Lines(write(t, "\uFEFFone \r\n \t\r\n\u00a0two words\rthree"))
	if want := []string{"one", "two words", "three"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}

func TestReadPEM(t *testing.T) {
	content := bytes.Repeat([]byte("key"), 40)
	clean := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: content}))
	for name, data := range map[string]string{
		"BOM":              "\uFEFF" + clean,
		"UTF-16":           inUTF16(binary.LittleEndian, "\uFEFF"+clean),
		"indented":         "  " + strings.ReplaceAll(clean, "\n", " \r\n\r\n  "),
		"Latin-1 preamble": "friendlyName: Ren\xe9\n" + clean,
	} {
		text, err := ReadPEM(write(t, data))
		if block, _ := pem.Decode(text); err != nil || block == nil || !bytes.Equal(block.Bytes, content) {
			t.Errorf("%s: got %q, %v", name, text, err)
		}
	}
	if _, err := ReadPEM(write(t, "\x30\x82\x01\x0a")); err == nil || !strings.Contains(err.Error(), "convert the file to PEM") {
		t.Errorf("DER: %v", err)
	}
}

// A user who types a short line must not have to type more before the line is delivered.
func TestTranscodeDoesNotWaitForMoreInput(t *testing.T) {
	for _, typed := range []string{"\n", "\uFEFF\n", inUTF16(binary.LittleEndian, "\uFEFF\n")} {
		more := readerFunc(func([]byte) (int, error) {
			t.Errorf("%q: read beyond the line", typed)
			return 0, io.EOF
		})
		line, err := bufio.NewReader(Transcode(io.MultiReader(strings.NewReader(typed), more))).ReadString('\n')
		if line != "\n" || err != nil {
			t.Errorf("%q: got %q, %v", typed, line, err)
		}
	}
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }
