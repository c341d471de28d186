package wordfilter

import (
	"unicode"
	"unicode/utf8"
)

// class says how a unit forms words. A word ends where the class changes.
type class uint8

const (
	gap      class = iota
	spaced         // a letter or digit of a script with spaces between words
	hangul         // like spaced, but Korean particles follow foreign words without a space
	katakana       // a run of katakana is one word (Unicode Standard Annex 29)
	unspaced       // a word can start at any syllable
	sign           // a vowel sign, tone or voicing mark; it has the class of its letter
	symbol         // punctuation or an emoji
)

const (
	voiced, semiVoiced = '\u3099', '\u309a'
	longVowel          = 'ー'
	joiner             = '\u200d'
	keycap             = '\u20e3'
)

var unspacedScripts = []*unicode.RangeTable{
	unicode.Han, unicode.Hiragana, unicode.Thai, unicode.Lao, unicode.Khmer, unicode.Myanmar,
	unicode.Tai_Tham, unicode.New_Tai_Lue, unicode.Tai_Le, unicode.Javanese, unicode.Balinese, unicode.Yi,
}

// classOf returns the class of a letter or digit.
func classOf(r rune) class {
	switch {
	case r < '\u0e00': // Thai is the first script with another class
		return spaced
	case unicode.In(r, unspacedScripts...):
		return unspaced
	case r == longVowel, unicode.Is(unicode.Katakana, r):
		return katakana
	case unicode.Is(unicode.Hangul, r):
		return hangul
	}
	return spaced
}

// isSign reports whether a mark is part of the spelling of a letter. That holds
// for a script's own marks from Thaana on. The marks of earlier scripts (Hebrew,
// Arabic, Syriac) are optional, and a mark of another script is decoration.
func isSign(letter, mark rune) bool {
	const firstScript, blockSize = '\u0780', 0x100
	switch {
	case mark == voiced, mark == semiVoiced:
		return unicode.In(letter, unicode.Hiragana, unicode.Katakana)
	case letter < firstScript, mark < firstScript, unicode.In(mark, unicode.Inherited, unicode.Variation_Selector):
		return false
	}
	return unicode.IsLetter(letter) && max(letter-mark, mark-letter) < blockSize
}

// isInvisible reports whether readers do not see a character, or see only a longer line.
func isInvisible(r rune) bool {
	const tatweel = '\u0640'
	return r == tatweel || unicode.In(r, unicode.Cf, unicode.Other_Default_Ignorable_Code_Point)
}

// asciiLetters holds the lower case of the ASCII characters that can be part of a word.
var asciiLetters = func() (letters [utf8.RuneSelf]rune) {
	for r := range rune(utf8.RuneSelf) {
		if unicode.IsLetter(r) || unicode.IsDigit(r) || r == '@' || r == '$' {
			letters[r] = unicode.ToLower(r)
		}
	}
	return letters
}()

// lookAlikes maps letters to others of the same shape. It applies to entries
// and texts alike, so Cyrillic and Greek entries still match.
var lookAlikes = map[rune]rune{
	'а': 'a', 'в': 'b', 'е': 'e', 'к': 'k', 'м': 'm', 'н': 'h', 'о': 'o', 'р': 'p', 'с': 'c', 'т': 't', 'у': 'y', 'х': 'x', 'і': 'i', 'ј': 'j', 'ѕ': 's',
	'α': 'a', 'β': 'b', 'ε': 'e', 'ι': 'i', 'κ': 'k', 'ν': 'v', 'ο': 'o', 'ρ': 'p', 'τ': 't', 'υ': 'u', 'χ': 'x',
	'\u06cc': '\u064a', '\u06a9': '\u0643', // Persian and Arabic yeh and kaf
}

// leet maps characters to the letters that they stand for in a word with letters.
var leet = [utf8.RuneSelf]rune{'0': 'o', '1': 'i', '3': 'e', '4': 'a', '5': 's', '7': 't', '8': 'b', '@': 'a', '$': 's'}

func fold(r rune) rune {
	r = unicode.ToLower(unicode.ToUpper(r))
	if like, ok := lookAlikes[r]; ok {
		return like
	}
	return r
}

// composeHangul adds a vowel or final consonant to a syllable (Unicode, section 3.12).
func composeHangul(syllable, jamo rune) (rune, bool) {
	const (
		firstSyllable, lastSyllable = '가', '힣'
		initials, vowels, finals    = 19, 21, 28
	)
	initial, vowel, final := syllable-0x1100, jamo-0x1161, jamo-0x11a7
	switch {
	case initial >= 0 && initial < initials && vowel >= 0 && vowel < vowels:
		return firstSyllable + (initial*vowels+vowel)*finals, true
	case syllable >= firstSyllable && syllable <= lastSyllable && (syllable-firstSyllable)%finals == 0 && final > 0 && final < finals:
		return syllable + final, true
	}
	return 0, false
}

func isSkinTone(r rune) bool { return r >= 0x1f3fb && r <= 0x1f3ff }
func isFlagTag(r rune) bool  { return r >= 0xe0020 && r <= 0xe007f }
func isFlagHalf(r rune) bool { return r >= 0x1f1e6 && r <= 0x1f1ff }

// flag returns one value, outside Unicode, for the two halves of a country's flag.
func flag(a, b rune) rune { return unicode.MaxRune + 1 + (a&0xff)<<8 + b&0xff }
