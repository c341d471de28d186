package wordfilter

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"
)

const (
	// MaxEntryBytes limits one word or domain.
	MaxEntryBytes = 128
	// maxReported limits the invalid entries that one error names.
	maxReported = 5
)

// Check returns an error that names the entries that would not work, with the reasons.
func Check(words, domains []string) error {
	var problems []string
	invalid := 0
	report := func(what string, i int, entry string, err error) {
		if err == nil {
			return
		}
		if invalid++; invalid <= maxReported {
			problems = append(problems, fmt.Sprintf("%s %d (%.60q) %v", what, i+1, entry, err))
		}
	}
	f, x := New(words, domains), new(reader)
	for i, entry := range words {
		report("word", i, entry, f.checkWord(x, entry))
	}
	for i, entry := range domains {
		report("domain", i, entry, f.checkDomain(entry))
	}
	if invalid > maxReported {
		problems = append(problems, fmt.Sprintf("%d more entries are invalid", invalid-maxReported))
	}
	if invalid == 0 {
		return nil
	}
	return errors.New(strings.Join(problems, "; "))
}

func checkText(entry string) error {
	switch {
	case strings.TrimSpace(entry) == "":
		return errors.New("is empty")
	case strings.ContainsRune(entry, utf8.RuneError):
		return errors.New("is not valid UTF-8: save the list as UTF-8")
	case strings.ContainsFunc(entry, unicode.IsControl):
		return errors.New("has a tab, line break or other control character: give one entry per line")
	case len(entry) > MaxEntryBytes:
		return fmt.Errorf("has %d bytes, but the limit is %d", len(entry), MaxEntryBytes)
	}
	return nil
}

var (
	regularExpression = regexp.MustCompile(`\\[bdsw]\b|^\\b|\.[*+].|.\.\*$|^\^\pL|^/.+/[a-z]?$|\[\pL.*\]|\(.+\|.+\)`)
	quoted            = regexp.MustCompile(`^(".+"|'.+'|“.+”)$`)
	listSeparator     = regexp.MustCompile(`[,;，；、،]`)
)

func (f *Filter) checkWord(x *reader, entry string) error {
	if err := checkText(entry); err != nil {
		return err
	}
	p, text := parseEntry(entry)
	switch {
	case len(compile(x, entry).letters) == 0:
		return errors.New("has no letter, digit or symbol to match")
	case !strings.ContainsFunc(entry, isSyntax): // as most entries; the patterns below are slow
	case looksLikeList(text):
		return errors.New("looks like several entries: give one entry per line, without commas or semicolons")
	case quoted.MatchString(text):
		return errors.New("is in quotes: remove them")
	case regularExpression.MatchString(strings.TrimSpace(entry)):
		return errors.New("looks like a regular expression: only a * at the start or end is supported")
	}
	listed, exempt := f.findWords(text)
	switch {
	case p.exception && len(listed) == 0:
		return errors.New("is an exception, but no listed word matches it")
	case !p.exception && len(without(listed, exempt)) == 0:
		return errors.New("never matches: remove it or its exception")
	}
	return nil
}

func isSyntax(r rune) bool { return unicode.IsPunct(r) || unicode.IsSymbol(r) }

// looksLikeList tells "drat, darn" from a phrase with one comma between groups of
// words, and from a symbol such as ";)".
func looksLikeList(text string) bool {
	parts := listSeparator.Split(text, -1)
	if len(parts) == 1 || !strings.ContainsFunc(text, unicode.IsLetter) {
		return false
	}
	return len(parts) > 2 || len(strings.Fields(parts[0])) < 2 || len(strings.Fields(parts[1])) < 2
}

func (f *Filter) checkDomain(entry string) error {
	if err := checkText(entry); err != nil {
		return err
	}
	domain, exception, err := parseDomain(entry)
	switch {
	case err != nil || domain == AnyLink:
		return err
	case !strings.Contains(domain+entry, ".") && !isTopLevelDomain(domain):
		return fmt.Errorf("has no dot: give a whole domain, or .%s for a top-level domain", domain)
	case !exception:
		return nil
	case f.links.suffixes[domain] == listedDomain:
		return errors.New("is an exception for a domain that is also listed")
	}
	for parent, more := domain, true; more; _, parent, more = strings.Cut(parent, ".") {
		if f.links.all || f.links.suffixes[parent] == listedDomain {
			return nil
		}
	}
	return fmt.Errorf("is an exception, but no listed domain matches it: also list %s or a parent domain", AnyLink)
}

var (
	domainPrefix = regexp.MustCompile(`^(?:[a-z][a-z0-9+.-]*://|//)?(?:\*?\.)?`)
	domainName   = regexp.MustCompile(`^[\pL\pN](?:[\pL\pM\pN_-]*[\pL\pM\pN])?(?:\.[\pL\pN_-][\pL\pM\pN_-]*)*$`)
)

// parseDomain returns the decoded domain of an entry. It accepts the usual ways
// to write one: as a URL without a path, or with "*." or "." before it.
func parseDomain(entry string) (domain string, exception bool, err error) {
	entry, exception = strings.CutPrefix(strings.TrimSpace(entry), Except)
	if entry == AnyLink && !exception {
		return AnyLink, false, nil
	}
	domain = domainPrefix.ReplaceAllString(decodeHost(entry), "")
	domain = strings.TrimSuffix(strings.TrimSuffix(domain, "/"), ".")
	switch {
	case strings.ContainsAny(domain, "/?#"):
		err = errors.New("has a path, but a filter matches whole domains: give only the domain")
	case strings.ContainsAny(domain, ":@"):
		err = errors.New("has a port, a user or an IPv6 address: give only a domain or an IPv4 address")
	case strings.Contains(domain, "*"):
		err = errors.New("has a * in the middle: a domain already includes its subdomains, and * alone matches all links")
	case !domainName.MatchString(domain) || strings.TrimRight(domain, "-_") != domain:
		err = errors.New("is not a domain name such as spam.example")
	}
	return domain, exception, err
}
