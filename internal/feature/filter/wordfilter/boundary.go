package wordfilter

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

// segment merges repeated units and marks where words start and end. It works in place.
func segment(units []unit) []unit {
	out := units[:0]
	for i := 0; i < len(units); {
		end := i + 1
		for end < len(units) && (units[end].class == units[i].class || units[end].class == sign) {
			end++
		}
		start := len(out)
		out = appendMerged(out, units[i:end])
		markRun(out[start:])
		i = end
	}
	for i := 1; i+1 < len(out); i++ {
		if out[i].decimal && unicode.IsDigit(out[i-1].char) && unicode.IsDigit(out[i+1].char) {
			out[i-1].last, out[i].first, out[i].last, out[i+1].first = false, false, false, false
		}
	}
	return out
}

// appendMerged appends a run of one class, with digits read as letters if the run has letters.
func appendMerged(out, run []unit) []unit {
	hasLetters := false
	for i := 0; i < len(run) && !hasLetters; i++ {
		hasLetters = unicode.IsLetter(run[i].char)
	}
	for i := range run {
		u := &run[i]
		if hasLetters && u.char < utf8.RuneSelf && leet[u.char] != 0 {
			u.char = leet[u.char]
		}
		if n := len(out) - 1; i > 0 && out[n].char == u.char {
			out[n].count, out[n].to, out[n].accents = out[n].count+u.count, u.to, out[n].accents|u.accents
			continue
		}
		u.first, u.last, u.strict = false, false, 0
		out = append(out, *u)
	}
	return out
}

// markRun marks the word boundaries in a run of one class.
func markRun(run []unit) {
	n := len(run)
	run[0].first, run[n-1].last = true, true
	switch run[0].class {
	case spaced:
		markStrictAccents(run)
	case katakana:
		if n > 1 && run[n-1].char == longVowel { // a stretched ending
			run[n-2].last = true
		}
	case unspaced, symbol:
		for i := 1; i < n; i++ {
			boundary := startsSyllable(run, i)
			run[i-1].last, run[i].first = boundary, boundary
		}
	}
}

const (
	// leadingVowels are the Thai and Lao vowels that stand before their consonant.
	leadingVowels = "เแโใไເແໂໃໄ"
	// bindNext are followed by more of their syllable: also the Thai and Lao vowels
	// that need a final consonant, the Khmer and Burmese stackers, and the emoji joiner.
	bindNext = leadingVowels + "\u0e31\u0eb1\u0ebb\u17d2\u1039\u200d"
	// bindPrevious continue a syllable: Thai and Lao vowels, and small kana.
	bindPrevious = "ะาๅະາຽゃゅょ\u200d"
	// finalSigns mark a consonant as the end of a syllable in Thai, Lao, Khmer and Burmese.
	finalSigns = "\u0e4c\u0ecc\u17cb\u17cd\u103a\u1039"
)

// startsSyllable reports whether a syllable or an emoji can start at run[i].
// Finding the words of these scripts would take a dictionary, but no word starts
// or ends inside a syllable.
func startsSyllable(run []unit, i int) bool {
	u := &run[i]
	switch {
	case u.class == sign, isFlagTag(u.char), strings.ContainsRune(bindPrevious, u.char):
		return false
	case u.char > '\u17ff' && run[i-1].char != joiner: // the other rules are for scripts up to Khmer
		return true
	}
	for _, before := range run[clusterStart(run, i-1):i] {
		if strings.ContainsRune(bindNext, before.char) {
			return false
		}
	}
	end := clusterEnd(run, i)
	for _, s := range run[i+1 : end] {
		if strings.ContainsRune(finalSigns, s.char) {
			return false
		}
	}
	if !needsVowel(u.char) {
		return true
	}
	// A consonant that no vowel can follow ends the previous syllable, and so does
	// the first one of a pair.
	return u.count == 1 && (end > i+1 || end < len(run) && !strings.ContainsRune(leadingVowels, run[end].char))
}

// needsVowel reports whether r is a Thai, Lao or Khmer consonant, which is no word by itself.
func needsVowel(r rune) bool {
	return r >= 'ก' && r <= 'ฮ' || r >= 'ກ' && r <= 'ຮ' || r >= 'ក' && r <= 'អ'
}

// minSpelled is the number of single letters in a row that count as a word.
const minSpelled = 3

// joinSpelled removes the gaps from words that are spelled out, such as "d.a.r.n".
// It works in place and reports whether there were any.
func joinSpelled(units []unit) (_ []unit, found bool) {
	start := 0
	for ; start < len(units); start++ {
		if !units[start].first {
			continue
		}
		if _, letters := spelled(units, start); letters >= minSpelled {
			break
		}
	}
	if start == len(units) {
		return units, false
	}
	out := units[:start]
	for i := start; i < len(units); {
		end, letters := spelled(units, i)
		if letters < minSpelled {
			out = append(out, units[i])
			i++
			continue
		}
		for ; i < end; i++ {
			if units[i].class != gap {
				out = append(out, units[i])
			}
		}
	}
	return segment(out), true
}

// spelled counts the single letters from units[i] on that have one character between them.
func spelled(units []unit, i int) (end, letters int) {
	for i < len(units) && units[i].class != gap && units[i].class != symbol {
		next := clusterEnd(units, i)
		if !units[i].first || !units[next-1].last {
			break
		}
		end, letters = next, letters+1
		if next == len(units) || units[next].class != gap || units[next].count > 1 {
			break
		}
		i = next + 1
	}
	return end, letters
}
