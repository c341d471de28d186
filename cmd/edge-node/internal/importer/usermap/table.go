package usermap

import (
	"bytes"
	"encoding/csv"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/text/unicode/norm"

	"github.com/starling-im/starling/internal/textfile"
)

// maxTitleLines limits the lines above the header.
const maxTitleLines = 20

// Table has new user IDs by a lower-case ID, username or email address of the other system.
type Table map[string]string

// ReadTable reads a CSV file with the columns "old" and "new".
func ReadTable(path string) (Table, error) {
	text, err := textfile.Read(path)
	if err != nil {
		return nil, err
	}
	for _, separator := range ",;\t|" {
		r := csv.NewReader(bytes.NewReader(text))
		r.Comma, r.FieldsPerRecord, r.TrimLeadingSpace = separator, -1, separator != '\t'
		for range maxTitleLines + 1 {
			header, _ := r.Read() // a title need not be valid CSV
			for i := range header {
				header[i] = fold(header[i])
			}
			if slices.Contains(header, "old") && slices.Contains(header, "new") {
				table, err := readRows(r, header)
				if err != nil {
					return nil, fmt.Errorf("%s: %w", path, err)
				}
				return table, nil
			}
		}
	}
	return nil, fmt.Errorf(`%s has no header: its first line must be "old,new"`, path)
}

// mangled matches what a spreadsheet makes of a long number or a failed formula.
var mangled = regexp.MustCompile(`^(\d[.,]\d+E\+\d+|#N/A|#[A-Z/0]+[!?])$`)

func readRows(r *csv.Reader, header []string) (Table, error) {
	from, to := slices.Index(header, "old"), slices.Index(header, "new")
	if slices.Contains(header[from+1:], "old") || slices.Contains(header[to+1:], "new") {
		return nil, fmt.Errorf("the header %.40q has a column twice", header)
	}
	table := Table{}
	for {
		row, err := r.Read()
		if err == io.EOF {
			return table, nil
		} else if err != nil {
			return nil, err
		}
		line, _ := r.FieldPos(0)
		row = append(row, make([]string, len(header))...)
		old, id := strings.TrimPrefix(fold(row[from]), "@"), trim(row[to])
		switch {
		case old == "" && id == "", old == "old" && fold(id) == "new":
		case old == "" || id == "":
			return nil, fmt.Errorf("line %d needs both an old and a new user: complete it or remove it", line)
		case trim(strings.Join(row[len(header):], "")) != "":
			return nil, fmt.Errorf("line %d has more columns than the header: quote values that contain %q", line, r.Comma)
		case mangled.MatchString(id):
			return nil, fmt.Errorf("line %d has the new user %q, which a spreadsheet wrote in place of the ID: enter the ID as text", line, id)
		case table[old] != "" && table[old] != id:
			return nil, fmt.Errorf("line %d maps %.80q to %.80q, but an earlier line maps it to %.80q", line, old, id, table[old])
		default:
			table[old] = id
		}
	}
}

func trim(s string) string {
	return norm.NFC.String(strings.TrimSpace(strings.Trim(s, " \u200B\uFEFF")))
}

func fold(s string) string { return strings.ToLower(trim(s)) }
