package doctext

import (
	"bytes"
	"fmt"
	"slices"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

// SniffBytes is how much of a file IsText examines.
const SniffBytes = 4096

// ExtractAttached is Extract for a file that a user has sent in a chat, and cannot be asked to
// convert. It also reads mail, the comments in a PDF, and text in other encodings than UTF-8. If it
// had to guess, caveat is a sentence that says so.
func ExtractAttached(name string, data []byte) (text, caveat string, err error) {
	if IsMail(name) {
		if text, err := mailText(data); err == nil { // anything else is read as it is
			return clean(text), "", nil
		}
	}
	data, caveat = recode(name, data)
	text, err = extract(name, data, true)
	return text, caveat, err
}

// recode converts a file to UTF-8 if it is text.
func recode(name string, data []byte) (_ []byte, caveat string) {
	head := data[:min(len(data), 1024)]
	if !IsText(data) || isPacked(head) {
		return data, ""
	}
	if isHTML(name, head) {
		data = fromDeclaredCharset(data)
	}
	return toUTF8(data)
}

// IsText reports whether a file begins as text in some encoding, with at most a few stray bytes.
func IsText(data []byte) bool {
	head := data[:min(len(data), SniffBytes)]
	if wide := wideEncoding(head); wide != nil {
		head, _ = wide.NewDecoder().Bytes(head) // replaces what is invalid
	}
	controls := 0
	for _, b := range head {
		if b < '\a' || b > '\r' && b < ' ' && b != 0x1b {
			controls++
		}
	}
	return len(head) > 8*controls && controls <= 1+len(head)/100
}

// wideEncoding recognizes UTF-16 and UTF-32 by a byte order mark, and UTF-16 also by its zeros.
func wideEncoding(data []byte) encoding.Encoding {
	head := data[:min(len(data), SniffBytes)]
	var zeros [2]int
	for i, b := range head {
		if b == 0 {
			zeros[i%2]++
		}
	}
	mostly := func(i int) bool { return zeros[i] > 1+len(head)/8 && zeros[i] > 10*zeros[1-i] }
	switch {
	case startsWith(head, "\xff\xfe\x00\x00", "\x00\x00\xfe\xff"):
		return utf32.UTF32(utf32.LittleEndian, utf32.UseBOM)
	case startsWith(head, "\xff\xfe", "\xfe\xff"), mostly(1):
		return unicode.UTF16(unicode.LittleEndian, unicode.UseBOM)
	case mostly(0):
		return utf16BE
	}
	return nil
}

func startsWith(data []byte, prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(p string) bool { return bytes.HasPrefix(data, []byte(p)) })
}

// toUTF8 converts text of an unknown encoding.
func toUTF8(data []byte) (text []byte, caveat string) {
	switch wide := wideEncoding(data); {
	case wide != nil:
		data, _ = wide.NewDecoder().Bytes(data)
	case utf8.Valid(data):
	case mostlyUTF8(data):
		data, caveat = bytes.ToValidUTF8(data, []byte("\uFFFD")), "Bytes that are not valid UTF-8 appear as \uFFFD."
	default:
		guess := guessCharset(data)
		data, _ = guess.NewDecoder().Bytes(data)
		caveat = fmt.Sprintf("The file's encoding was guessed as %v, so characters other than ASCII may be wrong.", guess)
	}
	return bytes.ReplaceAll(data, []byte{0}, nil), caveat
}

// mostlyUTF8 reports whether data has too many valid sequences to be in another encoding.
func mostlyUTF8(data []byte) bool {
	balance := 0
	for len(data) > 0 {
		r, size := utf8.DecodeRune(data)
		accidental := r >= 0x220 && r < 0x380 || r >= 0x460 && r < 0x530 || r >= 0x6d0 && r < 0x900 // rare, but GBK and Big5 produce them
		if data = data[size:]; r == utf8.RuneError && size == 1 || accidental {
			balance--
		} else if size > 1 {
			balance++
		}
	}
	return balance >= 0
}
