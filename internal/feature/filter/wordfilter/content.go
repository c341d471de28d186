package wordfilter

import (
	"bytes"
	"encoding/json"
	"regexp"
	"strings"
)

var (
	// identifier matches hashes and UUIDs, which contain any short word by chance.
	identifier = regexp.MustCompile(`^(?:[[:xdigit:]]{24,}|[[:xdigit:]]{8}(?:-[[:xdigit:]]{4}){3}-[[:xdigit:]]{12})$`)
	// fieldName matches the keys that programs use. Any other key can carry prose.
	fieldName = regexp.MustCompile(`^"[\w-]{1,32}"$`)
	// typeField matches the keys whose values are media types.
	typeField = regexp.MustCompile(`(?i)mime|type`)
	mediaType = regexp.MustCompile(`^(?:application|audio|font|image|message|model|text|video)/[\w.+-]+(?:; ?[\w-]+=[\w.,"-]+)*$`)
)

// MapText calls fn for each part of a message that people read, and returns the
// content with those parts replaced.
//
// Content is structured if it is a JSON object or array and the message has a
// type other than text. People read its string values, except for identifiers
// and media types. They do not read its field names and numbers.
func MapText(messageType, content string, fn func(text string) (string, error)) (string, error) {
	switch {
	case !strings.Contains(content, " ") && identifier.MatchString(content):
		return content, nil
	case !isStructured(messageType, content):
		return fn(content)
	}
	var out strings.Builder
	key := ""
	for {
		start := strings.IndexByte(content, '"')
		if start < 0 {
			return out.String() + content, nil
		}
		end := start + 1
		for ; content[end] != '"'; end++ {
			if content[end] == '\\' {
				end++
			}
		}
		literal, rest := content[start:end+1], content[end+1:]
		isKey := strings.HasPrefix(strings.TrimSpace(rest), ":")
		if isKey {
			key = literal
		}
		if !isKey || !fieldName.MatchString(literal) {
			var err error
			if literal, err = mapString(literal, !isKey && typeField.MatchString(key), fn); err != nil {
				return "", err
			}
		}
		out.WriteString(content[:start])
		out.WriteString(literal)
		content = rest
	}
}

func isStructured(messageType, content string) bool {
	content = strings.TrimLeft(content, " \t\r\n")
	if !strings.HasPrefix(content, "{") && !strings.HasPrefix(content, "[") {
		return false
	}
	if messageType == "" { // an edit keeps the type of its message without naming it
		return isFile(content)
	}
	isText := messageType == "text" || messageType == "markdown" || strings.HasPrefix(messageType, "text/")
	return !isText && json.Valid([]byte(content))
}

// isFile reports whether content describes a file and has nothing else.
func isFile(content string) bool {
	var file struct {
		ID         string `json:"file_id"`
		Name, Mime string
		Size, W, H int64
	}
	d := json.NewDecoder(strings.NewReader(content))
	d.DisallowUnknownFields()
	return d.Decode(&file) == nil && identifier.MatchString(file.ID) && json.Valid([]byte(content))
}

// mapString applies fn to a JSON string. It keeps the literal unless fn changes the text.
func mapString(literal string, mayBeType bool, fn func(string) (string, error)) (string, error) {
	var text string
	if err := json.Unmarshal([]byte(literal), &text); err != nil {
		return "", err
	}
	if identifier.MatchString(text) || mayBeType && mediaType.MatchString(text) {
		return literal, nil
	}
	mapped, err := fn(text)
	if err != nil || mapped == text {
		return literal, err
	}
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	err = e.Encode(mapped)
	return strings.TrimSuffix(b.String(), "\n"), err
}
