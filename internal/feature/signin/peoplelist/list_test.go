package peoplelist

import (
	"fmt"
	"strings"
	"testing"
	"unicode"

	"github.com/starling-im/starling/internal/feature/email"
)

// describe has "NAME <ADDRESS>" for each person, with "?" if the name is a guess and "!" if it may be a
// title, and then "LINE:REASON".
func describe(list List) string {
	var parts []string
	for _, p := range list.People {
		text := fmt.Sprintf("%s <%s>", p.Name, strings.TrimSuffix(p.Address, "@x.org"))
		if p.Guessed {
			text += "?"
		}
		if p.MaybeTitle {
			text += "!"
		}
		parts = append(parts, text)
	}
	for _, s := range list.Skipped {
		parts = append(parts, fmt.Sprint(s.Line, ":", s.Reason))
	}
	return strings.Join(parts, " | ")
}

const both = "Ann Lee <ann> | Bob Ray <bob>"

var samples = map[string]string{
	"": "",
	// Spreadsheets
	"Ann Lee\tann@x.org\nBob Ray\tbob@x.org\n":                               both,
	"ann@x.org,Ann,Lee\r\n\r\n,,\r\nBOB@X.org , Bob , Ray":                   both,
	"1\tAnn Lee\tann@x.org\r2\tBob Ray\tbob@x.org":                           both,
	"\ufeffName,E-Mail\r\nAnn Lee,ann@x.org\r\n\"Bob Ray\",\"bob@x.org\"":    both + " | 1:heading",
	"Email;Last name;First name\nann@x.org;Lee;Ann\nbob@x.org;Ray;Bob":       both + " | 1:heading",
	"Staff\n\nVorname;Name;E-Mail\nAnn;Lee;ann@x.org\nBob;Ray;bob@x.org":     both + " | 1:heading | 3:heading",
	"Imię;Adres\nAnn Lee;ann@x.org\nBob Ray;bob@x.org":                       both + " | 1:heading",
	"Name,Email,Note\nAnn Lee,ann@x.org,\"a\nb\"\nBob Ray,bob@x.org,":        both + " | 1:heading",
	"Name,Email\nAnn Lee,ann@x.org\nName,Email\nBob Ray,mailto:bob@x.org":    both + " | 1:heading | 3:heading",
	"Name\tManager email\tEmail\nAnn\tbob@x.org\tann@x.org\nCy\tbob@x.org\t": "Ann <ann> | Cy <> | 1:heading",
	"姓，名，邮箱\n王，伟，wei@x.org":                                                  "王伟 <wei> | 1:heading",
	"Name;Email\nLee, Bob;bob@x.org":                                         "Lee, Bob <bob> | 1:heading",
	"Email\nann@x.org\nbob@x.org;":                                           "ann <ann> | bob <bob> | 1:heading",
	"Ann Lee\tSales\tann@x.org\nBob\tRay\tSales\tbob@x.org":                  "Ann Lee <ann>? | Bob Ray <bob>?",
	"\"Lee, Bob\",bob@x.org\nSeán O'Neil,o'neil@x.org":                       "Lee, Bob <bob> | Seán O'Neil <o'neil>",
	"Ann Lee\nBob\tRay\nAnn Lee\nA.B. Cy":                                    "Ann Lee <> | Bob Ray <> | Ann Lee <> | A.B. Cy <>",
	"Staff\nann@x.org\nCy\nbob@x.org\nTotal":                                 "Staff <>! | ann <ann> | Cy <> | bob <bob> | Total <>!",
	// Mail programs
	`Ann Lee <ann@x.org>, "Lee, Bob" <bob@x.org>; cy@x.org,`:              "Ann Lee <ann> | Lee, Bob <bob> | cy <cy>",
	"To: Lee, Ann <ann@x.org>; Ray, Bob <bob@x.org>":                      "Lee, Ann <ann> | Ray, Bob <bob>",
	"Ann Lee <ann@x.org>, Bob\n Ray <bob@x.org>, Cy\n\t<cy@x.org>":        both + " | Cy <cy>",
	"'Ann Lee' <ann@x.org<mailto:ann@x.org>>\nBob Ray [mailto:bob@x.org]": both,
	"ann@x.org (Ann Lee)\nBob Ray bob@x.org":                              both,
	`"ann@x.org" <ann@x.org>, "Bob \"B\" Ray" <bob@x.org>`:                `ann <ann> | Bob "B" Ray <bob>`,
	"=?UTF-8?Q?Zo=C3=AB=0AX?= <zoe@x.org>":                                "Zoë X <zoe>",
	"ann@x.org bob@x.org\ncy@x.org, di@x.org":                             "ann <ann> | bob <bob> | cy <cy> | di <di>",
	// Mistakes
	"ann@x.org\nAnn <ANN@x.org>":                                    "ann <ann> | 2:duplicate",
	"Ann,ann@\nBob,bob.x.org\nCy <cy lee@x.org>\nDi,di lee@x.org":   "1:bad_address | 2:bad_address | 3:bad_address | 4:bad_address",
	"Ann <ann@x.org>; All Staff; bob.x.org, Cy <cy@x.org>":          "Ann <ann> | Cy <cy> | 1:unclear | 1:bad_address",
	"Ann,ann@x.org,bob@x.org\n42\nAnn Lee, Bob Ray":                 "1:several_addresses | 2:unclear | 3:unclear",
	"Name,Email\nLee, Bob,bob@x.org\nCy,none\nDi,d@x.org e@x.org":   "1:heading | 2:wrong_columns | 3:bad_address | 4:several_addresses",
	"Name,Email\n\"Ann,ann@x.org\nBob Ray,bob@x.org\nCy\",cy@x.org": `Bob Ray <bob> | Cy" <cy> | 1:heading | 2:wrong_columns`,
	strings.Repeat("n", 300) + ",ann@x.org":                         "1:bad_name",
}

func TestParse(t *testing.T) {
	for text, want := range samples {
		if got := describe(Parse(text)); got != want {
			t.Errorf("%q:\n got %s\nwant %s", text, got, want)
		}
	}
}

func TestLongListIsCutWithANotice(t *testing.T) {
	var text strings.Builder
	for n := range maxPeople + 5 {
		fmt.Fprintf(&text, "p%d@x.org\n", n)
	}
	list := Parse(text.String())
	want := Skipped{maxPeople + 1, "p500@x.org", TooMany}
	if len(list.People) != maxPeople || len(list.Skipped) != 1 || list.Skipped[0] != want {
		t.Errorf("got %d people and %v, want %d and %v", len(list.People), list.Skipped, maxPeople, want)
	}
	for _, text := range []string{strings.Repeat("1\n", 3*maxLines), strings.Repeat("<@>;", 3*maxLines)} {
		if skipped := Parse(text).Skipped; len(skipped) != maxLines+1 || skipped[maxLines].Reason != TooMany {
			t.Errorf("%.8q has %d skipped entries, want %d that end with a notice", text, len(skipped), maxLines+1)
		}
	}
}

func FuzzParse(f *testing.F) {
	for text := range samples {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		list, seen := Parse(text), map[string]bool{}
		if hasAt(text) && len(list.People)+len(list.Skipped) == 0 {
			t.Error("an address was dropped silently")
		}
		for _, p := range list.People {
			if p.Name == "" || strings.ContainsFunc(p.Name, unicode.IsControl) || seen[p.Address] {
				t.Errorf("%+v has a bad name, or is listed twice", p)
			}
			if address, _ := email.ParseAddress(p.Address); address != p.Address {
				t.Errorf("the address %q is not normalized", p.Address)
			}
			seen[p.Address] = p.Address != ""
		}
	})
}
