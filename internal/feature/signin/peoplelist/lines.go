package peoplelist

import (
	"mime"
	"regexp"
	"slices"
	"strings"
)

// Package net/mail cannot read these lists: it refuses all of one for a single bad entry, for semicolons,
// and for the unquoted "Lee, Bob <bob@example.org>" that Outlook writes.

var (
	// addressLike is wide, so that a mistyped address is reported instead of becoming a name.
	addressLike = regexp.MustCompile(`[^\s<>()\[\],;:"|]*@[^\s<>()\[\],;:"|]*`)
	// addressWithoutAt matches "ann.example.org" and "ann at example.org", but not the initials of "A.B. Lee".
	addressWithoutAt = regexp.MustCompile(`[\p{Ll}\d]\.[a-z]{2,}\b`)
	// splitAddress matches "ann lee@example.org", whose second half is somebody else's address.
	splitAddress = regexp.MustCompile(`<[^<>]*[^<>\s]\s+[^<>\s]*@|^[\p{Ll}\d._-]+\s+[^\s<(\[]+@\S+$`)
	fieldName    = regexp.MustCompile(`(?i)^\s*(to|cc|bcc|from|收件人|抄送)\s*[:：]\s*`)
	bracketed    = regexp.MustCompile(`<[^<>]*@[^<>]*>`)
	leftOvers    = regexp.MustCompile(`(?i)mailto:|<\s*>|\(\s*\)|\[\s*\]`)
)

// addressesIn returns the different addresses in a text. They may be invalid.
func addressesIn(text string) (all []string) {
	seen := map[string]bool{}
	for _, address := range addressLike.FindAllString(text, -1) {
		address = strings.Trim(address, "'\u200e\u200f")
		if key := strings.ToLower(address); !seen[key] {
			all, seen[key] = append(all, address), true
		}
	}
	return all
}

// mailboxOf reads one address with the name around it, such as "Ann Lee <ann@example.org>".
func mailboxOf(text string) (who Person) {
	if addresses := addressesIn(text); len(addresses) > 0 {
		who.Address = addresses[0]
	}
	name := addressLike.ReplaceAllString(text, "")
	name = leftOvers.ReplaceAllString(leftOvers.ReplaceAllString(name, ""), "") // "mailto:" is inside the brackets
	name = strings.Trim(name, " \t<>-–:,;")
	for _, pair := range []string{`""`, "''", "()"} {
		if len(name) >= 2 && name[0] == pair[0] && name[len(name)-1] == pair[1] {
			name = name[1 : len(name)-1]
		}
	}
	if decoded, err := new(mime.WordDecoder).DecodeHeader(name); err == nil {
		name = plain.Replace(decoded)
	}
	who.Name = strings.TrimSpace(strings.ReplaceAll(name, `\"`, `"`))
	return who
}

// readLines reads a list without a header.
func (p *parser) readLines(lines []line) {
	lines = unfold(lines)
	pairs := findPairs(lines)
	for i := 0; i < len(lines) && !p.full; i++ {
		l := lines[i]
		if who, isPair := pairs[i]; isPair {
			i++
			p.add(line{l.number, l.text + " " + lines[i].text}, who)
			continue
		}
		l.text = fieldName.ReplaceAllString(l.text, "")
		if hasRecipients(l.text) {
			p.readRecipients(l)
			continue
		}
		cells, used := readRow(append([]line{l}, lines[i+1:min(len(lines), i+maxRowLines)]...), separatorOf(l.text))
		p.readCells(l, filter(cells, func(cell string) bool { return cell != "" }))
		i += used - 1
	}
}

func hasRecipients(text string) bool {
	return bracketed.MatchString(text) && !strings.Contains(strings.TrimSpace(text), "\t")
}

// markTitles marks what may be the title or the footer of a sheet, which looks like a name.
func (p *parser) markTitles() {
	hasAddress := func(who Person) bool { return who.Address != "" }
	if !slices.ContainsFunc(p.People, hasAddress) {
		return
	}
	for i := range p.People {
		isEnclosed := slices.ContainsFunc(p.People[:i+1], hasAddress) && slices.ContainsFunc(p.People[i:], hasAddress)
		p.People[i].MaybeTitle = !isEnclosed
	}
}

// unfold joins the lines of a recipient that a mail program has wrapped.
func unfold(lines []line) (joined []line) {
	for _, l := range lines {
		if len(joined) == 0 || !continues(joined[len(joined)-1].text, l.text) {
			joined = append(joined, l)
			continue
		}
		joined[len(joined)-1].text += " " + strings.TrimSpace(l.text)
	}
	return joined
}

func continues(previous, next string) bool {
	end := strings.LastIndex(previous, ">")
	rest := previous[end+1:]
	if !hasLetter(rest) || hasAt(rest) || strings.Contains(rest, "\t") || !bracketed.MatchString(next) {
		return false
	}
	startsRecipient := end >= 0 && strings.IndexAny(strings.TrimSpace(rest), ",;") == 0
	return startsRecipient || strings.HasPrefix(strings.TrimSpace(next), "<")
}

// separatorOf returns the preferred separator among those that divide a line.
func separatorOf(text string) rune {
	for _, separator := range separators {
		cells, _ := readRow([]line{{text: text}}, separator)
		if len(filter(cells, func(cell string) bool { return cell != "" })) > 1 {
			return separator
		}
	}
	if strings.HasSuffix(strings.TrimSpace(text), ";") {
		return ';'
	}
	return ','
}

// isText reports whether a cell may be a name.
func isText(cell string) bool { return hasLetter(cell) && !hasAt(cell) }

// readCells reads a row whose columns are unknown.
func (p *parser) readCells(l line, cells []string) {
	withAddress := filter(cells, hasAt)
	texts, status := filter(cells, isText), ""
	if i := slices.IndexFunc(texts, isInactive); i > 0 {
		status = texts[i]
		texts = slices.Delete(texts, i, i+1)
	}
	switch addresses := addressesIn(strings.Join(withAddress, " ")); {
	case len(addresses) > 1 && len(texts) > 0:
		p.skip(l, SeveralAddresses)
	case len(addresses) > 1:
		p.readRecipients(line{l.number, strings.Join(withAddress, ";")})
	case len(addresses) == 1 && splitAddress.MatchString(withAddress[0]):
		p.skip(l, BadAddress)
	case len(addresses) == 1:
		who := mailboxOf(withAddress[0])
		who.Status = status
		if who.Name == "" {
			who.Name, who.Guessed = guessName(texts)
		} else if len(texts) > 0 {
			who.Guessed = true
		}
		p.add(l, who)
	case addressWithoutAt.MatchString(l.text):
		p.skip(l, BadAddress)
	case len(texts) > 2, len(texts) == 2 && strings.Contains(texts[0], " ") && strings.Contains(texts[1], " "):
		p.skip(l, Unclear) // several people, or one with further columns
	default:
		name, guessed := guessName(texts)
		p.add(l, Person{Name: name, Guessed: guessed, Status: status})
	}
}

// readRecipients reads a line with the recipients of a mail.
func (p *parser) readRecipients(l line) {
	for _, text := range splitRecipients(l.text) {
		entry := line{l.number, text}
		who, addresses := mailboxOf(text), addressesIn(text)
		switch {
		case p.full:
		case len(addresses) > 1 && who.Name == "" && !bracketed.MatchString(text): // only spaces divide them
			for _, address := range addresses {
				p.add(line{l.number, address}, Person{Address: address})
			}
		case len(addresses) > 1:
			p.skip(entry, SeveralAddresses)
		case len(addresses) == 0 && addressWithoutAt.MatchString(text), splitAddress.MatchString(text):
			p.skip(entry, BadAddress)
		case len(addresses) == 0:
			p.skip(entry, Unclear) // such as the name of a mailing list
		default:
			p.add(entry, who)
		}
	}
}

// splitRecipients divides a line at the commas and semicolons outside quotes. A comma that follows
// nothing like an address is a part of the name.
func splitRecipients(text string) (entries []string) {
	quoted, closed, start := false, false, 0
	mayQuote := strings.Count(strings.ReplaceAll(text, `\"`, ""), `"`)%2 == 0
	for i, r := range text {
		switch {
		case r == '"' && mayQuote && (i == 0 || text[i-1] != '\\'):
			quoted = !quoted
		case quoted:
		case r == '@', r == '>':
			closed = true
		case r == ';', r == ',' && (closed || addressWithoutAt.MatchString(text[max(start, i-maxQuotedRunes):i])):
			entries, start, closed = append(entries, text[start:i]), i+1, false
		}
	}
	entries = append(entries, text[start:])
	for i, entry := range entries {
		entries[i] = strings.Trim(entry, " \t,")
	}
	return slices.DeleteFunc(entries, func(entry string) bool { return entry == "" })
}
