package doctext

import (
	"bytes"
	"math"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/japanese"
	"golang.org/x/text/encoding/korean"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/traditionalchinese"
)

// A legacy encoding is guessed by decoding a sample in each, and estimating how many bits the
// result would take as text of a language that uses it. The cheapest wins.

const (
	// maxSampleBytes limits the sample, which consists of the words that are not ASCII.
	maxSampleBytes = 8 << 10

	asciiBits, symbolBits, rareBits, invalidBits = 4, 8, 19, 40
	// oddBits is added for a letter that does not suit its neighbor.
	oddBits = 8

	// typography is often all that English text has beyond ASCII.
	typography    = "‘’“”–—…•€£°\u00a0"
	commonSymbols = "¥§©®±²³µ·×«»„™№¿¡ºª½،؟，。、：；！？（）「」《》・ー～\u3000"
)

type charset struct {
	encoding.Encoding
	// alphabets has the letters beyond ASCII of each language, roughly from the most frequent.
	alphabets string
	// A double-byte encoding has its common characters between two codes, and each takes bits.
	first, last string
	bits        float64
}

const westernNames = "éüáöíäóèçñøåãúàëêßôæâïîõòìùûœšž" // a list of people mixes languages

const cyrillic = "оеаинтсрвлкмдпуяіыьгзбчйхжшюцщэфъїєёјљњћђўґџ"

var charsets = []charset{
	{Encoding: charmap.Windows1252, alphabets: "üäößé éàèêçôîùâûëïœ óíáéñúü ãçéáíóêõúâàô àèùòéì äåöé åøæé " + westernNames},
	{Encoding: simplifiedchinese.GB18030, first: "\xb0\xa1", last: "\xd7\xf9", bits: 11},
	{Encoding: charmap.Windows1251, alphabets: cyrillic},
	{Encoding: japanese.ShiftJIS, first: "\x88\x9f", last: "\x98\x72", bits: 11},
	{Encoding: traditionalchinese.Big5, first: "\xa4\x40", last: "\xc6\x7e", bits: 11.5},
	{Encoding: korean.EUCKR, first: "\xb0\xa1", last: "\xc8\xfe", bits: 10.2},
	{Encoding: charmap.Windows1250, alphabets: "łęążóśćńź íáéěýřčžšůúňťďľô éáöóőíüúű ăţîşâ čšžćđ"},
	{Encoding: charmap.Windows1254, alphabets: "ıüşçğöiâ"},
	{Encoding: charmap.Windows1256, alphabets: "اليمونرتبةعدسفهكقأحجشطصىخإضزذثغئءظؤآکگپچژ"},
	{Encoding: charmap.Windows1253, alphabets: "αοτεινρσπκμυλςηάίόέγδήωχύθφώβξζψϊ"},
	{Encoding: charmap.Windows1255, alphabets: "יוהלאתמרבשנעםדחקכפסןגטצזךףץ"},
	{Encoding: charmap.Windows874, alphabets: "านรอ่กเงม้ยัวีลดทิตสะปบคหแจพขชใไืุู็์โำึถผซธณศญษภฟฐฉฝๆฮ"},
	{Encoding: charmap.Windows1257, alphabets: "šėųįąžūčę āēīšūņļžķģč"},
	{Encoding: japanese.EUCJP, first: "\xb0\xa1", last: "\xcf\xd3", bits: 11.5},
	{Encoding: charmap.KOI8U, alphabets: cyrillic},
	{Encoding: charmap.CodePage866, alphabets: cyrillic},
	{Encoding: charmap.ISO8859_2, alphabets: "łęążóśćńź íáéěýřčžšůúňťďľô"},
	{Encoding: charmap.Macintosh, alphabets: "éüäößèàçñáíóúãêåøæô"},
	{Encoding: charmap.CodePage850, alphabets: "éüäößèàçñáíóúãêåøæô"},
	{Encoding: charmap.Windows1252, alphabets: "ðáíþóæöúéý"}, // Icelandic resembles Turkish
}

func guessCharset(data []byte) (best encoding.Encoding) {
	sample, lowest := sampleOf(data), math.Inf(1)
	for i, c := range charsets {
		text, _ := c.NewDecoder().Bytes(sample) // replaces what is invalid
		for alphabet := range strings.SplitSeq(c.alphabets, " ") {
			// The more common encodings come first, and get a head start.
			if bits := 2*math.Log2(float64(1+i)) + c.textBits(string(text), []rune(alphabet)); bits < lowest {
				best, lowest = c.Encoding, bits
			}
		}
	}
	return best
}

// sampleOf takes each word once, so that one value in every row of a table does not decide.
func sampleOf(data []byte) (sample []byte) {
	seen := map[string]bool{}
	for word := range bytes.FieldsFuncSeq(data, func(r rune) bool { return r < '@' }) { // no second byte is below
		word = word[:min(len(word), maxSampleBytes)]
		if slices.Max(word) < utf8.RuneSelf || seen[string(word)] {
			continue
		}
		seen[string(word)] = true
		if sample = append(append(sample, word...), ' '); len(sample) >= maxSampleBytes {
			break
		}
	}
	return sample
}

func (c charset) textBits(text string, alphabet []rune) (bits float64) {
	previous := ' '
	for _, r := range text {
		bits += c.runeBits(r, alphabet)
		switch latin := unicode.Is(unicode.Latin, r); {
		case !unicode.IsLetter(r), !unicode.IsLetter(previous), max(r, previous) < utf8.RuneSelf:
		case latin != unicode.Is(unicode.Latin, previous), unicode.IsLower(previous) && unicode.IsUpper(r):
			bits += oddBits
		case latin && min(r, previous) >= utf8.RuneSelf:
			bits += oddBits / 2
		case unicode.IsUpper(r):
			bits++
		}
		previous = r
	}
	return bits
}

func (c charset) runeBits(r rune, alphabet []rune) float64 {
	switch rank := slices.Index(alphabet, unicode.ToLower(r)); {
	case r < utf8.RuneSelf:
		return asciiBits
	case rank >= 0:
		return 3.3 + float64(rank)/8
	case c.Encoding == charmap.Windows1252 && strings.ContainsRune(typography, r):
		return 3
	case strings.ContainsRune(typography+commonSymbols, r):
		return symbolBits
	case r == utf8.RuneError, !unicode.IsGraphic(r):
		return invalidBits
	case r >= 'ぁ' && r <= 'ヶ' && (c.Encoding == japanese.ShiftJIS || c.Encoding == japanese.EUCJP):
		return symbolBits
	case c.first != "":
		if code, _ := c.NewEncoder().String(string(r)); len(code) == 2 && code >= c.first && code <= c.last && (c.first[1] != 0xa1 || code[1] >= 0xa1) {
			return c.bits
		}
	}
	return rareBits
}
