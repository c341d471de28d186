package jsonl

import (
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"time"
)

// readAll returns the position and the key "a" of each object, or the error in its place.
func readAll(t testing.TB, text string) (got []string) {
	r, err := NewReader("f", strings.NewReader(text))
	for err == nil {
		var object Object
		object, err = r.Next()
		if _, ofLine := errors.AsType[*Error](err); ofLine {
			got, err = append(got, err.Error()), nil
		} else if err == nil {
			got = append(got, r.Position().String()+"="+NewFields(object).Text("a"))
		}
		if len(got) > len(text) {
			t.Fatalf("the reader makes no progress in %q", text)
		}
	}
	if err != io.EOF {
		got = append(got, err.Error())
	}
	return got
}

func TestLayouts(t *testing.T) {
	for text, want := range map[string][]string{
		"\uFEFF{\"a\":1}\r\n \t\r\n{\"A\" : \"}\\\",:\"}":  {"line 1=1", `line 3=}",:`},
		`[{"a":1,"b":[{"a":3},"]"]},{"a":"x\\"}]`:          {"line 1, item 1=1", `line 1, item 2=x\`},
		"[\n{\n\"b\":[\n{},\n{}\n],\n\"a\":1\n},\n{}\n]\n": {"line 2, item 1=1", "line 9, item 2="},
		"{\n  \"a\": \"\\ud83d\\udc26\"\n}\n{\"a\":2},\n":  {"line 1=🐦", "line 4=2"},
	} {
		if got := readAll(t, text); !slices.Equal(got, want) {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func TestInvalidLineIsExplainedAndSkipped(t *testing.T) {
	for line, want := range map[string]string{
		`hello`:            `expected a JSON object`,
		`[12:00] hello`:    `expected a JSON object`,
		`{"a":1`:           `no closing "}"`,
		`{"a":1,`:          `no closing "}"`,
		`{"a":"x}`:         `no closing quote`,
		`{'a':1}`:          `straight double quotes`,
		`{a:1}`:            `straight double quotes`,
		`{"a":1,}`:         `remove the comma`,
		`{"a":"C:\Users"}`: `write a backslash as \\`,
		"{\"a\":\"\t\"}":   `write a tab as \t`,
		`{"a":None}`:       `write null`,
		`{"a":1,"A":2}`:    `"a" appears twice`,
		`{"a":"` + strings.Repeat("x", MaxObjectBytes) + `"}`: "longer than 256 KiB",
	} {
		got := readAll(t, "\n"+line+"\n{\"a\":2}")
		if len(got) != 2 || !strings.HasPrefix(got[0], "f, line 2: ") || !strings.Contains(got[0], want) || got[1] != "line 3=2" {
			t.Errorf("%.40s: got %q, want %q", line, got, want)
		}
	}
	if got := readAll(t, `[{"a":1},`); len(got) != 2 || !strings.Contains(got[1], `ends before the closing "]"`) {
		t.Errorf("truncated array: got %q", got)
	}
}

func fieldsOf(t *testing.T, value string) Fields {
	t.Helper()
	object, err := splitObject([]byte(`{"a":` + value + `}`))
	if err != nil {
		t.Fatal(err)
	}
	return NewFields(object)
}

func TestID(t *testing.T) {
	for value, want := range map[string]string{
		`7`: "7", `7.0`: "7", `"7"`: "7", `7e2`: "700", `"007"`: "007", `-7`: "-7", `null`: "", `"Rene\u0301"`: "Ren\u00e9", `{"$oid":"5f"}`: "5f",
		`123456789012345678901234567890`: "123456789012345678901234567890", `1700000000.000100`: "1700000000.000100",
	} {
		if f := fieldsOf(t, value); f.ID("a") != want || f.Err() != nil {
			t.Errorf("%s is not %q: %v", value, want, f.Err())
		}
	}
	for _, value := range []string{`true`, `[7]`, `{"id":7}`, `"Ren\udce9"`, `"\ud83d"`, `"\ud83d\u0041"`} {
		if f := fieldsOf(t, value); f.ID("a") != "" || f.Err() == nil {
			t.Errorf("%s is accepted", value)
		}
	}
}

func TestTime(t *testing.T) {
	const second = 1700000000000
	for value, want := range map[string]int64{
		`1700000000`: second, `1700000000000`: second, `1700000000000.0`: second, `1.7e12`: second, `"1700000000"`: second,
		`1700000000.123`: second + 123, `1700000000.1229999`: second + 123, `"1700000000.123900"`: second + 123,
		`1700000000123456`: second + 123, `1700000000123456789`: second + 123, `{"$date":{"$numberLong":"1700000000123"}}`: second + 123,
		`"2023-11-14T22:13:20Z"`: second, `"2023-11-14t23:13:20.123+01:00"`: second + 123, `"2023-11-14 22:13:20+00"`: second,
		`"2023-11-14 17:13:20 -0500"`: second, `"2023-11-14 22:13:20 UTC"`: second, `"Tue, 14 Nov 2023 22:13:20 GMT"`: second,
		`5`: 5,
	} {
		f := fieldsOf(t, value)
		if got := f.Time("a", TimeFormat{}); got != want || f.Err() != nil {
			t.Errorf("%s: got %d, %v; want %d", value, got, f.Err(), want)
		}
	}
	for value, want := range map[string]string{
		`"2023-11-14T22:13:20"`: "no time zone", `"01/02/2024 10:00"`: "RFC 3339", `"1,700,000,000"`: "Unix time",
		`-1`: "Unix time", `1e99`: "Unix time", `1e999999999`: "Unix time", `true`: "Unix time", `"2023-11-14 22:13:20 CST"`: "RFC 3339",
	} {
		f := fieldsOf(t, value)
		if f.Time("a", TimeFormat{}); f.Err() == nil || !strings.Contains(f.Err().Error(), want) || !strings.Contains(f.Err().Error(), value) {
			t.Errorf("%s: got %v, want the value and %q", value, f.Err(), want)
		}
	}
	if got := fieldsOf(t, `"2023-11-14 23:13:20"`).Time("a", TimeFormat{Zone: time.FixedZone("", 3600)}); got != second {
		t.Errorf("with a zone: got %d", got)
	}
}

func FuzzReader(f *testing.F) {
	f.Add(`[{"a":"\ud83d\\","b":{"c":[1,{}]}},{"a":1e5}]` + "\n{'a'")
	f.Fuzz(func(t *testing.T, text string) {
		for _, got := range readAll(t, text+" ") {
			if strings.Contains(got, "invalid character") && !strings.Contains(text, "invalid character") {
				t.Errorf("the parser's wording is in %q", got)
			}
		}
	})
}

func TestHugeLineIsNotReadToItsEnd(t *testing.T) {
	for start, want := range map[string]string{`{"a":"`: "line 1: the line is longer than 256 KiB", "x": "line 1: expected a JSON object"} {
		file := strings.NewReader(start + strings.Repeat("x", 8<<20))
		r, err := NewReader("f", file)
		if err != nil {
			t.Fatal(err)
		}
		_, err = r.Next()
		_, resumable := err.(*Error)
		if read := int(file.Size()) - file.Len(); err == nil || resumable || !strings.Contains(err.Error(), want) || read > 2<<20 {
			t.Errorf("%s: got %v after %d bytes; resumable: %v", start, err, read, resumable)
		}
	}
}
