package seriescsv

import (
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode"
)

const (
	// maxTitleLines is the number of lines that may come before the header.
	maxTitleLines = 50
	// typeRows is the number of rows that decide whether a column holds numbers or text.
	typeRows = 200

	wantHeader = `the first line must name the columns: "series,t,value", or "Time" and a column per series`
)

// The names of columns as [columnName] returns them, the best first.
var (
	timeNames   = []string{"t", "timestamp", "time", "datetime", "ts", "timeutc", "unixtime", "epoch", "date", "时间", "日期"}
	seriesNames = []string{"series", "seriesname", "metric"}
	valueNames  = []string{"value"}
)

// A table is the part of a file from its header on.
type table struct {
	name       string
	text       string
	headerLine int
	delimiter  rune
	header     []string
	notes      []string

	// Indexes of columns, or -1. Without a series column, each value column is a series.
	time, date, series int
	values             []int
}

// findTable finds the header, which is the first line with a time column and another one.
func findTable(name, text string) (*table, error) {
	delimiters, n, first := ",;\t|", 0, cell{}
	for line := range strings.Lines(text) {
		if n++; n > maxTitleLines+1 {
			break
		}
		if sep, ok := strings.CutPrefix(strings.TrimPrefix(line, `"`), "sep="); ok && sep != "" && strings.ContainsRune(",;\t|", rune(sep[0])) {
			delimiters = sep[:1] + delimiters // Excel's hint
		} else if strings.TrimSpace(line) != "" {
			first.keepFirst(n, strings.TrimSpace(line))
		}
		for _, delimiter := range delimiters {
			t := &table{name: name, text: text, headerLine: n, delimiter: delimiter}
			header, err := t.reader(line).Read()
			if err != nil {
				continue
			}
			t.header = trimAll(header)
			if t.time = t.find(timeNames); t.time >= 0 && filled(t.header) > 1 && !slices.ContainsFunc(t.header, isDate) {
				return t, t.chooseColumns()
			}
		}
		text = text[len(line):]
	}
	if first.line == 0 {
		return nil, fmt.Errorf("%s is empty; %s", name, wantHeader)
	}
	return nil, fmt.Errorf("%s, line %d: found no header with a time column in %s; %s", name, first.line, quote(first.text), wantHeader)
}

func (t *table) reader(text string) *csv.Reader {
	r := csv.NewReader(strings.NewReader(text))
	r.Comma, r.FieldsPerRecord, r.TrimLeadingSpace = t.delimiter, -1, t.delimiter != '\t'
	return r
}

func trimAll(fields []string) []string {
	for i, f := range fields {
		fields[i] = strings.TrimSpace(f)
	}
	return fields
}

// filled counts the fields that are not empty.
func filled(fields []string) (n int) {
	for _, f := range fields {
		if f != "" {
			n++
		}
	}
	return n
}

// columnName drops case, punctuation and a remark in brackets, as in "Time (UTC)".
func columnName(title string) string {
	if i := strings.IndexAny(title, "(["); i > 0 {
		title = title[:i]
	}
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) {
			return unicode.ToLower(r)
		}
		return -1
	}, title)
}

// find returns the column with the best of the names, or -1.
func (t *table) find(names []string) int {
	for _, name := range names {
		if i := slices.IndexFunc(t.header, func(title string) bool { return columnName(title) == name }); i >= 0 {
			return i
		}
	}
	return -1
}

func (t *table) errorf(line int, format string, args ...any) error {
	return fmt.Errorf("%s, line %d: %w", t.name, line, fmt.Errorf(format, args...))
}

// chooseColumns finds the series and the values: by their names, or else by their content.
func (t *table) chooseColumns() error {
	t.series, t.date = t.find(seriesNames), t.find([]string{"date", "日期"})
	if value := t.find(valueNames); t.series >= 0 && value >= 0 {
		t.values = []int{value}
		return t.checkUnique()
	}
	numbers, texts, err := t.columnTypes()
	if err != nil {
		return err
	}
	if len(numbers) == 0 {
		if len(texts) == 0 {
			return t.errorf(t.headerLine, "found no column of values; %s", wantHeader)
		}
		numbers, texts = texts[len(texts)-1:], texts[:len(texts)-1] // its first cell will give the error
	}
	note := func(format string, column int) {
		t.notes = append(t.notes, fmt.Sprintf("%s, line %d: "+format, t.name, t.headerLine, quote(t.header[column])))
	}
	for _, column := range texts {
		switch {
		case column > numbers[0]:
			note("the column %s holds text and is ignored", column)
		case t.series >= 0:
			return t.errorf(t.headerLine, `both %s and %s could name the series; name the columns "series", "t" and "value"`,
				quote(t.header[t.series]), quote(t.header[column]))
		default:
			t.series = column
			note("the column %s is taken to name the series", column)
		}
	}
	if t.values = numbers; t.series >= 0 && len(numbers) > 1 {
		value := t.find(valueNames)
		if value < 0 {
			return t.errorf(t.headerLine, `both %s and %s could hold the values; name one of them "value"`,
				quote(t.header[numbers[0]]), quote(t.header[numbers[1]]))
		}
		t.values = []int{value}
	}
	return t.checkUnique()
}

// checkUnique rejects a second column with the title of one that is used.
func (t *table) checkUnique() error {
	count := map[string]int{}
	for _, title := range t.header {
		count[title]++
	}
	for _, column := range append([]int{t.time, t.series}, t.values...) {
		if column >= 0 && count[t.header[column]] > 1 {
			return t.errorf(t.headerLine, "several columns are named %s; give each its own name", quote(t.header[column]))
		}
	}
	return nil
}

// columnTypes sorts the titled columns that have no role yet. A column holds text if its first
// rows have text and no number.
func (t *table) columnTypes() (numbers, texts []int, err error) {
	hasNumber, hasText := make([]bool, len(t.header)), make([]bool, len(t.header))
	rows := 0
	err = t.eachRow(func(_ int, fields []string) error {
		for i := range t.header {
			_, number := splitNumber(fields[i])
			hasNumber[i] = hasNumber[i] || number
			hasText[i] = hasText[i] || !number && !isMissing(fields[i])
		}
		if rows++; rows == typeRows {
			return io.EOF
		}
		return nil
	})
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, nil, err
	}
	for i, title := range t.header {
		switch {
		case title == "", i == t.time, i == t.date, i == t.series:
		case hasText[i] && !hasNumber[i]:
			texts = append(texts, i)
		default:
			numbers = append(numbers, i)
		}
	}
	return numbers, texts, nil
}

// timeOf returns the time of a row, which a spreadsheet may split into a date and a time of day.
func (t *table) timeOf(fields []string) string {
	when := fields[t.time]
	if i := strings.IndexByte(when, ':'); t.date >= 0 && t.date != t.time && (i == 1 || i == 2) {
		return fields[t.date] + " " + when
	}
	return when
}

// eachRow calls f with each row of data, padded to the length of the header. It skips empty rows,
// comments, and the repeated header of concatenated files. It adds the line to f's error.
func (t *table) eachRow(f func(line int, fields []string) error) error {
	r := t.reader(t.text)
	r.ReuseRecord = true
	for {
		fields, err := r.Read()
		var syntax *csv.ParseError
		switch {
		case err == io.EOF:
			return nil
		case errors.As(err, &syntax):
			return t.errorf(t.headerLine-1+syntax.StartLine, "a quotation mark is misplaced or not closed; quote the whole cell, and double the marks inside it")
		case err != nil:
			return err
		}
		line, _ := r.FieldPos(0)
		line += t.headerLine - 1
		n := filled(trimAll(fields))
		if n == 0 || n == 1 && strings.HasPrefix(fields[0], "#") || slices.Equal(fields, t.header) {
			continue
		}
		if width := t.width(); len(fields) > width && filled(fields[width:]) > 0 && t.overflows(fields) {
			return t.errorf(line, "the row has more cells than the header's %d; put a cell that contains %q, such as a decimal comma, in quotation marks",
				width, t.delimiter)
		}
		for len(fields) < len(t.header) {
			fields = append(fields, "")
		}
		if err := f(line, fields); err != nil {
			return t.errorf(line, "%w", err)
		}
	}
}

// width is the number of columns up to the last one with a title.
func (t *table) width() int {
	n := len(t.header)
	for t.header[n-1] == "" {
		n--
	}
	return n
}

// overflows reports whether the cells beyond the header could be the result of splitting a number
// or shifting the columns. A remark to the right of a row is harmless.
func (t *table) overflows(fields []string) bool {
	for _, text := range fields[t.width():] {
		if _, number := splitNumber(text); number {
			return true
		}
	}
	return t.delimiter == ',' && slices.ContainsFunc(t.values, func(column int) bool {
		_, number := splitNumber(fields[column+1])
		return number
	})
}
