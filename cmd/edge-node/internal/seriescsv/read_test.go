package seriescsv

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"
	"unicode/utf16"
)

// summary reads a file, and writes its series as "name t=value ...".
func summary(text string, o Options) (series, notes string, err error) {
	f, err := Read("f.csv", strings.NewReader(text), o)
	if err != nil {
		return "", "", err
	}
	var words []string
	for _, s := range f.Series {
		words = append(words, s.Name)
		for _, x := range s.Samples {
			words = append(words, fmt.Sprintf("%.13g=%.12g", float64(x.Time.UnixMilli())/1000, x.Value))
		}
	}
	return strings.Join(words, " "), strings.Join(f.Notes, "\n"), nil
}

func utf16LE(text string) string {
	b := []byte{0xff, 0xfe}
	for _, u := range utf16.Encode([]rune(text)) {
		b = append(b, byte(u), byte(u>>8))
	}
	return string(b)
}

func TestLayouts(t *testing.T) {
	const want = "a 1705330800=1234.5 1705331100=7 b 1705330800=-0.25"
	for name, c := range map[string]struct{ text, note string }{
		"clean":             {"series,t,value\na,1705330800,1234.5\na,1705331100,7\nb,1705330800,-0.25", ""},
		"any order":         {"anomaly,Value,T,Series\n0,7,1705331100,a\n1,-.25,1705330800,b\n0,1.2345e3,1705330800,a\n", ""},
		"European Excel":    {"\ufeffseries;t;value;;\r\na;1705330800;1.234,5;;\r\n;;;;\r\na;1.705.331.100;7;;\r\nb;1705330800,0;-0,25;;remark\r\n", ""},
		"Unicode text":      {utf16LE("series\tt\tvalue\r\na\t1705330800000\t1\u202f234,5\r\na\t1705331100000\t7\r\nb\t1705330800000\t−0,25\r\n"), ""},
		"quotes and spaces": {"\"series\", \"t\", \"value\"\n\"a\", \"1705330800\", \"1,234.50\"\n a , 1705331100 , +7\nb,1705330800,-0.25\n", ""},
		"title and comment": {"Load, by time\n\n,series,t,value\n0,a,1705330800,1'234.5\n# later\n1,a,1705331100,7\n,series,t,value\n2,b,1705330800,-0.25\n", ""},
		"Grafana rows":      {"sep=;\nSeries;Time;Value\na;2024-01-15T16:00:00+01:00;1234.5\na;2024-01-15T15:05:00.000Z;7\nb;2024-01-15T15:00:00Z;-0.25\nb;2024-01-15T15:05:00Z;null\n", "line 6: a cell without a value counts as missing"},
		"Grafana columns":   {"\ufeffsep=,\r\n\"Time\",\"a\",\"b\"\r\n2024-01-15 15:00:00,1.2345 K,-0.25\r\n2024-01-15 15:05:00,7,\r\n", "line 3: times such as \"2024-01-15 15:00:00\" have no time zone"},
		"text column":       {"Time (UTC),a,b,remark\n1705330800,1234.5,-0.25,busy\n1705331100,7\n", `"remark" holds text`},
		"other titles":      {"room,timestamp,messages\na,1705330800,1234.5\na,1705331100,7\nb,1705330800,-0.25\n", `"room" is taken to name the series`},
		"date and time":     {"Date;Time;a;b\n15.01.2024;15:00;1234,5;-0,25\n15.01.24;15:05;7;#N/A\n", "no time zone"},
		"repeated time":     {"series,t,value\na,1705330800,1\na,1705331100,7\nb,1705330800,-0.25\nb,1705330800,-0.25\na,1705330800,1234.5\n", "line 2: a later row has another value"},
	} {
		got, notes, err := summary(c.text, Options{})
		if err != nil || got != want || !strings.Contains(notes, c.note) || c.note == "" && notes != "" {
			t.Errorf("%s: got %q, notes %q, error %v", name, got, notes, err)
		}
	}
}

func TestTimes(t *testing.T) {
	for _, text := range []string{
		"1705330800", "1705330800.000", "1705330800000", "1705330800000000", "1705330800000000000", "1.7053308e+09", "1,705,330,800",
		"2024-01-15T15:00:00Z", "2024-01-15t15:00z", "2024-01-15 11:30:00-03:30", "2024-01-15 16:00:00.0+01", "2024-01-15 15:00:00 +0000 UTC",
		"2024-01-15 15:00:00 UTC", "2024/1/15 15:00", "2024年1月15日 15:00", "202401151500", "15/01/2024 15:00", "1/15/24 15:00",
		"1/15/2024, 3:00:00\u202fPM", "15-Jan-2024 15:00", "January 15, 2024 3:00 pm", "Mon, 15 Jan 2024 15:00:00 GMT",
	} {
		if got, _, err := summary("t;a\n"+text+";1\n", Options{}); err != nil || got != "a 1705330800=1" {
			t.Errorf("%s: got %q, %v", text, got, err)
		}
	}
	for _, c := range []struct {
		rows string
		o    Options
		want string
	}{
		{"0;1\n300.5;2\n45000;3", Options{}, "a 0=1 300.5=2 45000=3"},
		{"1/15/2024 12:30 AM;1", Options{}, "a 1705278600=1"},
		{"02/01/2024;1\n15/01/2024;2", Options{}, "a 1704153600=1 1705276800=2"},
		{"02/01/2024;1", Options{DateOrder: DayFirst}, "a 1704153600=1"},
		{"01/02/2024;1", Options{DateOrder: MonthFirst}, "a 1704153600=1"},
		{"2024-01-15 16:00;1\n2024-01-15 15:05Z;2", Options{Zone: time.FixedZone("", 3600)}, "a 1705330800=1 1705331100=2"},
	} {
		if got, _, err := summary("t;a\n"+c.rows, c.o); err != nil || got != c.want {
			t.Errorf("%q: got %q, %v; want %q", c.rows, got, err, c.want)
		}
	}
}

func TestValues(t *testing.T) {
	for cells, want := range map[string]string{
		"1,234|0,5":              "1.234 0.5",
		"1,234|0.5":              "1234 0.5",
		"1.234|1.234.567":        "1234 1234567",
		"1,23E+05|12,":           "123000 12",
		"12,34,567|1":            "1234567 1",
		"45%|7.5 %":              "45 7.5",
		"850|1.2 K|3 Mil":        "850 1200 3000000",
		"850 req/s|1.2K req/s":   "850 1200",
		"0|512 B|1.5 KiB|2 MB":   "0 512 1536 2000000",
		"250 ms|1.5 s|2 mins":    "0.25 1.5 120",
		"$1,200.50|-$3|12 $":     "1200.5 -3 12",
		"NaN|5|+Inf|null|-|n/a|": "5",
	} {
		text := "t;a\n"
		for i, value := range strings.Split(cells, "|") {
			text += fmt.Sprintf("%d;%s\n", i, value)
		}
		got, _, err := summary(text, Options{})
		var values []string
		for _, word := range strings.Fields(got) {
			if _, value, ok := strings.Cut(word, "="); ok {
				values = append(values, value)
			}
		}
		if err != nil || strings.Join(values, " ") != want {
			t.Errorf("%s: got %q, %v; want %s", cells, got, err, want)
		}
	}
	if got, _, err := summary("t,a\n0,1.234\n", Options{}); err != nil || got != "a 0=1.234" {
		t.Errorf("in plain CSV, got %q, %v", got, err)
	}
}

func TestErrors(t *testing.T) {
	const h = "series,t,value\n"
	var manySeries strings.Builder
	for i := range MaxSeries + 1 {
		fmt.Fprintf(&manySeries, "s%d,1,1\n", i)
	}
	for text, want := range map[string]string{
		"":                                       "f.csv is empty",
		h:                                        "has no samples",
		"\na,1,2\n":                              `line 2: found no header with a time column in "a,1,2"`,
		"t,2024-01-15,2024-01-16\na,1,2\n":       "line 1: found no header",
		"series,t\na,1\n":                        "line 1: found no column of values",
		"series,t,min,max\na,1,2,3\n":            `both "min" and "max" could hold the values`,
		"host,disk,t,value\na,b,1,2\n":           `both "host" and "disk" could name the series`,
		"Time,a,a\n1,2,3\n":                      `several columns are named "a"`,
		"sep=,\n" + h + "a,1,12,5\n":             "line 3: the row has more cells",
		"series,t,value,note\na,1,12,5,x\n":      "line 2: the row has more cells",
		h + "a,1,2\n\"a,2,3\na,3,4\n":            "line 3: a quotation mark",
		h + "a;1;2\n":                            "line 2: the time is missing",
		h + ",1,2\n":                             `line 2: the column "series" is empty`,
		h + "a,1,2\nTotal,soon,2\n":              `line 3: the time "soon" is not valid`,
		h + "a,-5,2\n":                           `the time "-5" is not valid`,
		h + "a,2024-01-15 15:00 CET,2\n":         "is not valid",
		h + "a,2023-02-29,2\n":                   "does not exist",
		h + "a,1.70533E+09,2\n":                  "line 2: a spreadsheet has rounded",
		h + "a,45306.625,2\n":                    "count of days",
		h + "a,01/02/2024,2\n":                   "--date-order dmy",
		h + "a,24/01/02,2\n":                     "--date-order dmy",
		h + "a,13/01/2024,2\na,01/13/2024,2\n":   `has the day first, but "01/13/2024" in line 3`,
		h + "a,1,#DIV/0!\x1b\n":                  `line 2: the value "#DIV/0!\x1b" is not a number`,
		h + "a,1,0x10\n":                         "is not a number",
		h + "a,1,1.2.3\n":                        "is not a number",
		h + "a,1,1e999\n":                        "forecast.MaxValue",
		h + "a,1,5\na,2,5%\n":                    `line 3: the value "5%" has another unit than "5" in line 2`,
		h + "a,1,\"1,234\"\n":                    "--decimal point",
		"t;a\n1;1.234\n2;12\n":                   "--decimal point",
		"t;a\n1;1.5\n2;2,5\n":                    `line 3: "2,5" needs a decimal comma, but "1.5" in line 2`,
		h + "a,1,1\na,1,2\na,2,1\na,2,2\n":       "has several values for this time",
		h + "caf\xe9,1,1\n":                      "line 2: found text that is not UTF-8",
		"PK\x03\x04":                             "Office document",
		h + strings.Repeat("n", 1025) + ",1,1\n": "MaxNameBytes",
		h + strings.Repeat(",", MaxLineBytes+1):  "MaxLineBytes",
		h + manySeries.String():                  "MaxSeries",
	} {
		if got, _, err := summary(text, Options{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.60q: got %.60q, %v; want %q", text, got, err, want)
		}
	}
}

func FuzzRead(f *testing.F) {
	f.Add("series,t,value\na,2,1\na,1,1.5 K\n")
	f.Add("sep=;\nDate;Time;a;\n15.01.2024;3:00 PM;1.234,5;;x\n")
	f.Fuzz(func(t *testing.T, text string) {
		file, err := Read("f.csv", strings.NewReader(text), Options{})
		if err != nil {
			return
		}
		for _, s := range file.Series {
			for i, x := range s.Samples {
				if math.IsNaN(x.Value) || math.IsInf(x.Value, 0) || i > 0 && !x.Time.After(s.Samples[i-1].Time) {
					t.Fatalf("invalid sample %d of %v", i, s)
				}
			}
		}
	})
}

func TestLongLineIsRefusedEarly(t *testing.T) {
	in := strings.NewReader(strings.Repeat("x", 8*MaxLineBytes))
	_, err := Read("f.csv", in, Options{})
	if read := in.Size() - int64(in.Len()); err == nil || !strings.Contains(err.Error(), "MaxLineBytes") || read > 2*MaxLineBytes {
		t.Errorf("%v, after %d bytes", err, read)
	}
}
