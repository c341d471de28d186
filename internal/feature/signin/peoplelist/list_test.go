package peoplelist

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"unicode"

	"github.com/starling-im/starling/internal/feature/email"
)

// describe has "NAME <ADDRESS>" for each person, with "?" if the name is a guess and "!" if it may be a
// title, "~" if the address is doubtful and any status, and then "LINE:REASON".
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
		if p.DoubtfulAddress {
			text += "~"
		}
		parts = append(parts, strings.TrimSpace(text+" "+p.Status))
	}
	for _, s := range list.Skipped {
		parts = append(parts, fmt.Sprint(s.Line, ":", s.Reason))
	}
	if list.Table != nil && list.Table.NeedsEmail {
		parts = append(parts, "which column")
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
	// Whose address it is
	"Name,Company Email,Manager Email\nAnn Lee,ann@x.org,m@x.org\nCy,,m@x.org":     "Ann Lee <ann> | Cy <> | 1:heading",
	"Name,E-mail 2 Address,E-mail Address\nAnn Lee,a@x.org,ann@x.org\nCy,c@x.org,": "Ann Lee <ann> | Cy <> | 1:heading",
	"Name,E-mail 1 - Value,E-mail 2 - Value\nAnn Lee,ann@x.org,a@x.org":            "Ann Lee <ann> | 1:heading",
	"Name,Manager Email\nAnn,m@x.org":                                              "Ann <> | 1:heading | which column",
	"Boss,Email,Name,Email\nMo,m@x.org,Ann,ann@x.org":                              "Ann <> | 1:heading | which column",
	"Staff\nImię;Szef\nAnn;m@x.org\nBob;n@x.org":                                   "Ann <> | Bob <> | 1:heading | 2:heading | which column",
	"Ann\tann@x.org\tm@x.org\nCy\t\tm@x.org":                                       "Ann <> | Cy <> | which column",
	"Staff\nAnn,ann@x.org,\nCy,,m@x.org":                                           "Staff <> | Ann <> | Cy <> | which column",
	"Ann Lee,ann@x.org\nbob@x.org,Bob Ray":                                         both,
	"Name,Email,Boss\nCy,m@x.org\nAnn,ann@x.org\nDi,,n@x.org":                      "Cy <m>~ | Ann <ann> | Di <> | 1:heading",
	"Name,Email\nCy,mo@x.org\nMo,mo@x.org":                                         "Cy <mo>~ | 1:heading | 3:duplicate",
	"Name,Email\nMo,mo@x.org\nCy,mo@x.org":                                         "Mo <mo> | 1:heading | 3:duplicate",
	"Name,Email\nDi,di lee@x.org":                                                  "1:heading | 2:bad_address",
	// A name and its address on two lines
	"Ann Lee\nann@x.org\nBob Ray\nbob@x.org":           both,
	"ann@x.org\nAnn Lee\nbob@x.org\nBob Ray":           both,
	"Staff\nann@x.org\nAnn Lee\nb7@x.org\nBob Ray":     "Staff <>! | Ann Lee <ann> | Bob Ray <b7>~",
	"Ann Lee\nalee@x.org\nCy\nRay, Bob\nbob.ray@x.org": "Ann Lee <alee> | Cy <> | Ray, Bob <bob.ray>",
	"王伟\nwei@x.org\n李娜\nna@x.org":                      "王伟 <wei>~ | 李娜 <na>~",
	"Ann Lee\nann.ray@x.org":                           "Ann Lee <>! | ann.ray <ann.ray>",
	// Statuses
	"Name,Email,Status\nAnn,ann@x.org,Member\nCy,cy@x.org,Deactivated\nCi,,Bot": "Ann <ann> | Cy <cy> Deactivated | Ci <> Bot | 1:heading",
	"Name,accountEnabled\nAnn,True\nCy,False":                                   "Ann <> | Cy <> accountEnabled: False | 1:heading",
	"Name,Suspended\nAnn,no\nCy,yes":                                            "Ann <> | Cy <> Suspended: yes | 1:heading",
	"姓名,状态\n王伟,在职\n李娜,已离职":                                                      "王伟 <> | 李娜 <> 已离职 | 1:heading",
	"Ann\tann@x.org\tActive\nCy\tcy@x.org\tLeft":                                "Ann <ann> | Cy <cy> Left",
	"Cy,cy@x.org,Single-Channel Guest":                                          "Cy <cy> Single-Channel Guest",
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
		if got := describe(Parse(text, nil)); got != want {
			t.Errorf("%q:\n got %s\nwant %s", text, got, want)
		}
	}
}

func TestChoiceReplacesTheColumns(t *testing.T) {
	const text = "Name,Email,Private,Employed\nAnn Lee,m@x.org,ann@x.org,yes\nBob Ray,,bob@x.org,no"
	want := &Table{
		Columns: []Column{{"Name", "Ann Lee"}, {"Email", "m@x.org"}, {"Private", "ann@x.org"}, {"Employed", "yes"}},
		Taken:   Choice{Name: 1, Email: 2},
	}
	if got := Parse(text, nil).Table; !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
	for choice, want := range map[Choice]string{
		{Name: 1, Email: 3, Status: 4}:   both + " Employed: no | 1:heading",
		{Email: 3}:                       "ann <ann> | bob <bob> | 1:heading",
		{Name: 1}:                        "Ann Lee <> | Bob Ray <> | 1:heading",
		{Name: 1, Email: -1, Status: 99}: "Ann Lee <> | Bob Ray <> | 1:heading",
	} {
		if list := Parse(text, &choice); describe(list) != want || list.Table.Taken != choice {
			t.Errorf("%+v: got %s with %+v, want %s", choice, describe(list), list.Table.Taken, want)
		}
	}
}

func TestLongListIsCutWithANotice(t *testing.T) {
	var text strings.Builder
	for n := range maxPeople + 5 {
		fmt.Fprintf(&text, "p%d@x.org\n", n)
	}
	list := Parse(text.String(), nil)
	want := Skipped{maxPeople + 1, "p500@x.org", TooMany}
	if len(list.People) != maxPeople || len(list.Skipped) != 1 || list.Skipped[0] != want {
		t.Errorf("got %d people and %v, want %d and %v", len(list.People), list.Skipped, maxPeople, want)
	}
	for _, text := range []string{strings.Repeat("1\n", 3*maxLines), strings.Repeat("<@>;", 3*maxLines)} {
		if skipped := Parse(text, nil).Skipped; len(skipped) != maxLines+1 || skipped[maxLines].Reason != TooMany {
			t.Errorf("%.8q has %d skipped entries, want %d that end with a notice", text, len(skipped), maxLines+1)
		}
	}
}

func FuzzParse(f *testing.F) {
	for text := range samples {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		list, seen := Parse(text, nil), map[string]bool{}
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
