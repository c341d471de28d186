package peoplelist

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// Headings are in lower case, and have only letters.
var (
	// A heading such as "Manager's email" or "Home email" must not match.
	emailHeading = regexp.MustCompile(`^(work|business|company|corporate|office|primary|user|employee|staff|member)?` +
		`(e?mails?|e?mailaddress(es)?|emailid|emailvalue)(work|required)?$|` +
		`^(e?mailadresse|courriel|adresseemail|correo|correoelectrónico)$|` +
		`^(电子|工作|企业|公司)?(邮箱|邮件)(地址)?$`)
	// furtherNumber marks a second address, as in "E-mail 2 Address".
	furtherNumber = regexp.MustCompile(`[2-9]|\d\d`)

	nameHeadings      = strings.Fields(`name names fullname displayname realname employeename nom nombre 姓名 名字 员工姓名`)
	firstNameHeadings = strings.Fields(`first firstname firstnamerequired givenname forename vorname prénom prenom 名`)
	lastNameHeadings  = strings.Fields(`last lastname lastnamerequired familyname surname nachname apellido apellidos
		姓 姓氏`)
	statusHeading = regexp.MustCompile(`^(account|user|employee|employment|member)?` +
		`(status(readonly)?|active|enabled)$|^(账号|帐号|员工|在职)?状态$`)

	// inactiveWords mark those who have left, and accounts that must not become full members.
	inactiveWords = regexp.MustCompile(`(?i)\b(deactivated|inactive|not active|disabled|suspended|blocked|deleted|` +
		`removed|archived|terminated|resigned|retired|departed|offboarded|left|former|bot|guest)\b|` +
		`离职|停用|禁用|注销|退休|机器人`)
	yesWords, noWords = strings.Fields(`true yes y 1 是`), strings.Fields(`false no n 0 否`)
)

func lettersOf(text string) string {
	return strings.Map(func(r rune) rune {
		if !unicode.IsLetter(r) {
			return -1
		}
		return unicode.ToLower(r)
	}, text)
}

func isInactive(text string) bool { return inactiveWords.MatchString(text) }

// isEmailHeading reports whether a column has the people's own, first addresses.
func isEmailHeading(heading string) bool {
	return emailHeading.MatchString(lettersOf(heading)) && !furtherNumber.MatchString(heading)
}

// isStatusHeading also accepts a column of yes and no, such as "Suspended".
func isStatusHeading(heading string) bool {
	return statusHeading.MatchString(lettersOf(heading)) || heading != "" && inactiveWords.FindString(heading) == heading
}

// choiceOf takes the first column of each kind. A repeated heading, as in "Manager, Email, Name, Email",
// does not say whose addresses are below it.
func choiceOf(headings []string) Choice {
	first := func(kind []string) int {
		return 1 + slices.IndexFunc(headings, func(heading string) bool { return slices.Contains(kind, lettersOf(heading)) })
	}
	c := Choice{
		Name: first(nameHeadings), FirstName: first(firstNameHeadings), LastName: first(lastNameHeadings),
		Email: 1 + slices.IndexFunc(headings, isEmailHeading), Status: 1 + slices.IndexFunc(headings, isStatusHeading),
	}
	isRepetition := func(heading string) bool { return strings.EqualFold(heading, cellAt(headings, c.Email)) }
	if slices.ContainsFunc(headings[c.Email:], isRepetition) {
		c.Email = 0
	}
	return c
}

// knownHeadings counts the cells that are the heading of a name or an address. That of a status does not
// count, because "Active" is also a value.
func knownHeadings(cells []string) int {
	if slices.ContainsFunc(cells, hasAt) {
		return 0
	}
	names := slices.Concat(nameHeadings, firstNameHeadings, lastNameHeadings)
	isKnown := func(cell string) bool { return isEmailHeading(cell) || slices.Contains(names, lettersOf(cell)) }
	return len(filter(cells, isKnown))
}

// inactiveStatus returns "" unless a cell of the status column marks its row as no active member.
func inactiveStatus(heading, cell string) string {
	answers := noWords // to "Active"
	if isInactive(heading) {
		answers = yesWords
	}
	switch {
	case isInactive(cell):
		return shorten(cell, maxCellRunes)
	case slices.Contains(answers, strings.ToLower(cell)):
		return shorten(strings.TrimPrefix(heading+": "+cell, ": "), maxCellRunes)
	}
	return ""
}
