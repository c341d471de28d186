package ssocmd

import (
	"fmt"
	"strings"
	"testing"
)

func TestParseTransfers(t *testing.T) {
	const both = "[{ ana 1} { bo 2}] <nil>"
	for text, want := range map[string]string{
		"ana,1\nbo,2": both,
		"User,Subject\r\n\"ana\", 1\r\n\r\nbo,2,\r\n,,\r\n": both,
		"user;subject\nana;1\nbo;2\n":                       both,
		"user,subject\n":                                    "has no user",
		"ana,1\nbo\n":                                       "line 2 must have",
		"ana,1,x\n":                                         "line 1 must have",
		"ana,1\nana,1\nbo,2":                                both,
		"ana,1.08234E+20\n":                                 "damaged by a spreadsheet",
		"ana,#N/A\n":                                        "damaged by a spreadsheet",
		"ana,1\nbo,1\n":                                     "line 2 repeats",
		"ana,\"1\n":                                         "quoted-field",
	} {
		if got := fmt.Sprintln(parseTransfers([]byte(text))); !strings.Contains(got, want) {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
}
