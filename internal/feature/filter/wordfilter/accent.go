package wordfilter

import (
	"math/bits"
	"regexp"
	"strings"
)

// accents is a set of the accents that alphabets use. Other marks are always decoration.
//
// An accent is usually ignored: "dárn" is "darn", and people write "cabron" for
// "cabrón". It is strict where the spelling shows that it makes another word.
type accents uint16

const (
	grave accents = 1 << iota
	acute
	tilde
	hookAbove
	dotBelow
	circumflex
	breve
	horn
	diaeresis
	ring
	caron
	cedilla
	ogonek
	otherAccent
	dotless  // Turkish ı
	capitalI // the upper case of both i and ı

	tones      = grave | acute | tilde | hookAbove | dotBelow
	allAccents = capitalI - 1
)

var accentOf = map[rune]accents{
	0x300: grave, 0x301: acute, 0x303: tilde, 0x309: hookAbove, 0x323: dotBelow, 0x302: circumflex, 0x306: breve, 0x31b: horn,
	0x308: diaeresis, 0x30a: ring, 0x30c: caron, 0x327: cedilla, 0x326: cedilla, 0x328: ogonek, 0x304: otherAccent, 0x30b: otherAccent,
}

func (a accents) with(mark rune) accents {
	if mark == '\u0307' { // İ is the upper case of i alone
		return a &^ capitalI
	}
	return a | accentOf[mark]
}

const vowels = "aeiouy"

func isVowel(r rune) bool { return strings.ContainsRune(vowels, r) }

// markStrictAccents finds the accents of a word that tell it from other words.
func markStrictAccents(word []unit) {
	var all accents
	for i := range word {
		all |= word[i].accents
	}
	if all&allAccents == 0 {
		return
	}
	if vowel, ok := vietnameseSyllable(word); ok {
		for i := range word {
			word[i].accents, word[i].strict = word[i].accents&^tones, allAccents
		}
		word[vowel].accents |= all & tones // "hòa" and "hoà" are one word
		return
	}
	turkish := all&dotless != 0 && !notTurkish.MatchString(spelling(word))
	for i := range word {
		if turkish {
			word[i].strict = dotless
		}
		if word[i].char == 'n' && i > 0 && i+1 < len(word) && isVowel(word[i-1].char) && isVowel(word[i+1].char) {
			word[i].strict = tilde // Spanish ñ
		}
	}
}

var (
	notTurkish = regexp.MustCompile(`[qwx]|[cst]h|ck|(ss|gg)$|igg`)
	vietnamese = regexp.MustCompile(`^(?:ngh?|[cgknpt]h|gi|qu|tr|[bcdđghklmnprstvx])?` +
		`(?:[aeiouy]|a[iouy]|e[ou]|i[aeu]|o[aei]|u[aeiouy]|ye|[iy]eu|oa[iy]|oeo|uay|uo[iu]|uy[aeu])(?:ch|n[gh]|[cmnpt])?$`)
)

// spelling returns the letters of a word without accents, and stretched letters once.
func spelling(word []unit) string {
	var b strings.Builder
	for _, u := range word {
		b.WriteRune(u.char)
		if u.count == 2 {
			b.WriteRune(u.char)
		}
	}
	return b.String()
}

// vietnameseSyllable reports whether a word is spelled like a Vietnamese
// syllable, and returns the index of its last vowel.
func vietnameseSyllable(word []unit) (vowel int, ok bool) {
	const maxLetters = 7
	if len(word) > maxLetters {
		return 0, false
	}
	toneCount := 0
	for i, u := range word {
		allowed := accents(0)
		if isVowel(u.char) {
			vowel, allowed = i, tones|vowelShapes[u.char]
		}
		if u.accents&allAccents&^allowed != 0 {
			return 0, false
		}
		toneCount += bits.OnesCount16(uint16(u.accents & tones))
	}
	return vowel, toneCount <= 1 && vietnamese.MatchString(spelling(word))
}

// vowelShapes are the accents that make other Vietnamese vowels.
var vowelShapes = map[rune]accents{'a': circumflex | breve, 'e': circumflex, 'o': circumflex | horn, 'u': horn}
