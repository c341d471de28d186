package doctext

import (
	"encoding/hex"
	"slices"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/ledongthuc/pdf"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/japanese"
	"golang.org/x/text/encoding/korean"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/traditionalchinese"
	"golang.org/x/text/encoding/unicode"
)

const (
	// maxCode is the highest character code that a font's tables can have.
	maxCode = 0xFFFF
	// entryBytes is what an entry of a font's table counts against maxExpandedBytes.
	entryBytes = 32
)

// font maps the character codes of strings to text and to widths, in units of the font size.
type font struct {
	composite bool              // its codes can have several bytes
	charset   encoding.Encoding // of a composite font with a predefined CMap
	text      map[int]string
	widths    map[int]float64
	missing   float64 // the width of other codes
	estimated bool    // the file has no widths for it
}

var utf16BE = unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM)

// predefinedCMaps gives the character set for a part of a CMap's name.
var predefinedCMaps = []struct {
	part    string
	charset encoding.Encoding
}{
	{"UCS2", utf16BE}, {"UTF16", utf16BE}, {"GBK", simplifiedchinese.GB18030}, {"GB-EUC", simplifiedchinese.GB18030}, {"GBpc", simplifiedchinese.GB18030},
	{"B5", traditionalchinese.Big5}, {"RKSJ", japanese.ShiftJIS}, {"KSC", korean.EUCKR},
}

// font returns the font of a dictionary. Pages share fonts, so each is loaded once.
func (f *pdfFile) font(v pdf.Value) *font {
	key := v.String()
	if loaded := f.fonts[key]; loaded != nil {
		return loaded
	}
	ft := &font{composite: v.Key("Subtype").Name() == "Type0", text: map[int]string{}, widths: map[int]float64{}}
	if ft.composite {
		f.loadComposite(ft, v)
	} else {
		ft.loadSimple(v)
	}
	f.loadToUnicode(ft, v.Key("ToUnicode"))
	f.fonts[key] = ft
	return ft
}

func (ft *font) loadSimple(v pdf.Value) {
	base, enc := charmap.Windows1252, v.Key("Encoding")
	if enc.Name() == "MacRomanEncoding" || enc.Key("BaseEncoding").Name() == "MacRomanEncoding" {
		base = charmap.Macintosh
	}
	for code := ' '; code <= 0xFF; code++ {
		ft.text[int(code)] = string(base.DecodeByte(byte(code)))
	}
	differences, names := enc.Key("Differences"), &pdf.Font{V: v}
	for i, code := 0, 0; i < min(differences.Len(), 512); i++ {
		if item := differences.Index(i); item.Kind() == pdf.Name {
			ft.text[code] = glyphText(item.Name(), names.Encoder().Decode(string([]byte{byte(code)})))
			code++
		} else {
			code = int(item.Int64())
		}
	}
	unit, widths, first := 0.001, v.Key("Widths"), int(v.Key("FirstChar").Int64())
	if matrix := v.Key("FontMatrix"); matrix.Len() > 0 {
		unit = matrix.Index(0).Float64()
	}
	for i := range min(widths.Len(), 256) {
		ft.widths[first+i] = widths.Index(i).Float64() * unit
	}
	if ft.estimated = widths.Len() == 0; ft.estimated {
		ft.missing = 0.5
	}
}

// glyphText returns the text of a glyph name. listed is the library's reading, which is the code itself for an unknown name.
func glyphText(name, listed string) string {
	name, _, _ = strings.Cut(name, ".")
	if digits, ok := strings.CutPrefix(name, "uni"); ok {
		if data, err := hex.DecodeString(digits); err == nil {
			return fromUTF16(string(data))
		}
	}
	if len(name) == 1 || strings.HasPrefix(name, "f_") {
		return strings.ReplaceAll(name, "_", "")
	}
	if listed < " " {
		return ""
	}
	return listed
}

func (f *pdfFile) loadComposite(ft *font, v pdf.Value) {
	descendant, name := v.Key("DescendantFonts").Index(0), v.Key("Encoding").Name()
	if ft.missing = 1; !descendant.Key("DW").IsNull() {
		ft.missing = descendant.Key("DW").Float64() / 1000
	}
	for _, cmap := range predefinedCMaps {
		if strings.Contains(name, cmap.part) { // its widths are by glyph, which only the CMap itself could give
			ft.charset, ft.missing, ft.estimated = cmap.charset, 1, true
			for code := range utf8.RuneSelf {
				ft.widths[code] = 0.5
			}
			return
		}
	}
	w := descendant.Key("W")
	for i := 0; i+1 < w.Len(); i += 2 {
		first, next := int(w.Index(i).Int64()), w.Index(i+1)
		if next.Kind() == pdf.Array {
			f.forCodes(first, first+next.Len()-1, func(code int) { ft.widths[code] = next.Index(code-first).Float64() / 1000 })
			continue
		}
		width := w.Index(i+2).Float64() / 1000
		f.forCodes(first, int(next.Int64()), func(code int) { ft.widths[code] = width })
		i++
	}
}

// forCodes calls fn for a range of codes, and counts them against the file's limit.
func (f *pdfFile) forCodes(first, last int, fn func(code int)) {
	for code := max(first, 0); code <= min(last, maxCode); code++ {
		if f.left -= entryBytes; f.left < 0 {
			panic(errExpanded)
		}
		fn(code)
	}
}

func (f *pdfFile) loadToUnicode(ft *font, cmap pdf.Value) {
	for operator, operands := range operations(f.stream(cmap)) {
		switch operator {
		case "endbfchar":
			for ; len(operands) >= 2; operands = operands[2:] {
				ft.text[codeOf(operands[0].text)] = fromUTF16(operands[1].text)
			}
		case "endbfrange":
			for ; len(operands) >= 3; operands = operands[3:] {
				first, target := codeOf(operands[0].text), operands[2]
				start := []rune(fromUTF16(target.text))
				f.forCodes(first, codeOf(operands[1].text), func(code int) {
					if i := code - first; i < len(target.items) {
						ft.text[code] = fromUTF16(target.items[i].text)
					} else if n := len(start); n > 0 && n <= entryBytes {
						ft.text[code] = string(append(slices.Clone(start[:n-1]), start[n-1]+rune(i)))
					}
				})
			}
		}
	}
}

func codeOf(data string) (code int) {
	for _, c := range []byte(data[:min(len(data), 3)]) {
		code = code<<8 | int(c)
	}
	return code
}

func fromUTF16(data string) string {
	if len(data) == 1 { // not allowed, but written
		return string(rune(data[0]))
	}
	units := make([]uint16, len(data)/2)
	for i := range units {
		units[i] = uint16(codeOf(data[2*i : 2*i+2]))
	}
	return string(utf16.Decode(units))
}

// glyphs calls show with the code and the text of each glyph of a string. The text is empty if it is unknown.
func (ft *font) glyphs(data string, show func(code int, text string)) {
	switch {
	case ft.charset != nil:
		text, _ := ft.charset.NewDecoder().String(data) // invalid codes become U+FFFD
		for _, r := range text {
			show(int(r), string(r))
		}
	case ft.composite:
		for ; len(data) >= 2; data = data[2:] {
			show(codeOf(data[:2]), ft.text[codeOf(data[:2])])
		}
	default:
		for _, code := range []byte(data) {
			show(int(code), ft.text[int(code)])
		}
	}
}
