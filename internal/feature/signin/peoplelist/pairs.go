package peoplelist

import (
	"slices"
	"strings"
)

// maxNameWords limits the words of a name that spells tries in every order.
const maxNameWords = 5

// findPairs returns the people whose name and address each have a line, by the index of the first. The
// position alone is no proof: the name can be a title, or belong to the address on its other side.
func findPairs(lines []line) map[int]Person {
	parts := make([]Person, len(lines)) // each has at most one of the two
	for i, l := range lines {
		switch who := mailboxOf(l.text); {
		case len(addressesIn(l.text)) == 1 && who.Name == "":
			parts[i] = who
		case isText(l.text) && !addressWithoutAt.MatchString(l.text) && !strings.Contains(strings.TrimSpace(l.text), "\t"):
			parts[i] = who
		}
	}
	pairs := map[int]Person{}
	// take pairs a name with the address that is offset lines below it.
	take := func(offset int, needsProof bool) (n int) {
		for i := max(0, -offset); i < len(parts) && i+offset < len(parts); i++ {
			name, address := parts[i].Name, parts[i+offset].Address
			if name != "" && address != "" && (!needsProof || spells(address, name)) {
				pairs[min(i, i+offset)] = Person{Name: name, Address: address, DoubtfulAddress: !needsProof}
				parts[i], parts[i+offset] = Person{}, Person{}
				n++
			}
		}
		return n
	}
	isRegular := alternates(parts)
	below, above := take(1, true), take(-1, true)
	switch {
	case above > below:
		take(-1, false)
	case below > 0, isRegular:
		take(1, false)
	}
	return pairs
}

// alternates reports whether a list consists of several names, each followed by an address.
func alternates(parts []Person) bool {
	for pair := range slices.Chunk(parts, 2) {
		if len(pair) < 2 || pair[0].Name == "" || pair[1].Address == "" {
			return false
		}
	}
	return len(parts) > 2
}

// spells reports whether an address is made of a name, as ida.moss@, imoss@ and ida@ are of Ida Moss.
func spells(address, name string) bool {
	localPart, _, _ := strings.Cut(address, "@")
	words := filter(strings.Fields(name), hasLetter)
	for i, word := range words {
		words[i] = lettersOf(word)
	}
	return len(words) <= maxNameWords && consistsOf(lettersOf(localPart), words, false)
}

// consistsOf reports whether a text is a sequence of words and their initials, with at least one word.
func consistsOf(text string, words []string, hasWord bool) bool {
	for i, word := range words {
		others, initial := slices.Delete(slices.Clone(words), i, i+1), string([]rune(word)[:1])
		if rest, ok := strings.CutPrefix(text, word); ok && consistsOf(rest, others, hasWord || word != initial) {
			return true
		}
		if rest, ok := strings.CutPrefix(text, initial); ok && consistsOf(rest, others, hasWord) {
			return true
		}
	}
	return text == "" && hasWord
}
