package nodecmd

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"reflect"
	"regexp"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/starling-im/starling/internal/textfile"
)

// configFile is the content of a configuration file, as a koanf.Provider.
type configFile map[string]any

func (c configFile) Read() (map[string]any, error) { return c, nil }
func (configFile) ReadBytes() ([]byte, error)      { return nil, errors.ErrUnsupported }

func readConfigFile(path string) (configFile, error) {
	text, err := textfile.Read(path)
	if err != nil {
		return nil, err
	}
	values, err := parseConfig(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %s", path, strings.TrimPrefix(err.Error(), "yaml: "))
	}
	return values, nil
}

// pasteMistakes are the usual causes of syntax errors in text that was copied from a web page.
var pasteMistakes = []struct {
	pattern *regexp.Regexp
	problem string
}{
	{regexp.MustCompile(`(?m)^ *\t`), "is indented with a tab: use spaces"},
	{regexp.MustCompile("(?m)^```"), "is a Markdown code fence: remove it"},
	{regexp.MustCompile(`(?m)(^ *|:)\x{A0}`), "has a no-break space: use an ordinary space"},
}

// explainSyntax adds the likely cause to a syntax error.
func explainSyntax(text []byte, err error) error {
	for _, mistake := range pasteMistakes {
		if at := mistake.pattern.FindIndex(text); at != nil {
			return fmt.Errorf("line %d %s (%w)", bytes.Count(text[:at[0]], []byte("\n"))+1, mistake.problem, err)
		}
	}
	return err
}

func parseConfig(text []byte) (values map[string]any, err error) {
	for decoder := yaml.NewDecoder(bytes.NewReader(text)); ; {
		var document yaml.Node
		if err := decoder.Decode(&document); err == io.EOF {
			return values, nil
		} else if err != nil {
			return nil, explainSyntax(text, err)
		}
		root := document.Content[0]
		switch {
		case root.ShortTag() == "!!null":
			continue
		case values != nil:
			return nil, fmt.Errorf(`line %d starts a second YAML document: remove the "---"`, document.Line)
		case root.Kind != yaml.MappingNode:
			return nil, fmt.Errorf(`line %d: expected settings in the form "key: value"`, root.Line)
		}
		if err := keepSpelling(root); err != nil {
			return nil, err
		}
		if err := root.Decode(&values); err != nil {
			return nil, err
		}
	}
}

// keepSpelling marks as a string every value that YAML would change. YAML reads the node ID 007
// as 7, the zone 1.10 as 1.1 and the number 010 as 8. convertSetting then uses the setting's type.
func keepSpelling(n *yaml.Node) error {
	for _, child := range n.Content {
		if err := keepSpelling(child); err != nil {
			return err
		}
	}
	if n.Kind != yaml.ScalarNode || n.Style != 0 {
		return nil
	}
	if strings.IndexAny(n.Value, "“”„‘’") == 0 {
		return fmt.Errorf(`line %d has typographic quotes: use straight quotes (")`, n.Line)
	}
	switch n.ShortTag() {
	case "!!int", "!!float", "!!bool", "!!timestamp":
		var value any
		if err := n.Decode(&value); err != nil || fmt.Sprint(value) != n.Value {
			n.Tag = "!!str"
		}
	}
	return nil
}

var (
	// "1.000" is not a whole number here, because it means 1000 in many countries.
	wholeNumber   = regexp.MustCompile(`^([-+]?\d+)(\.0{1,2})?$`)
	decimalNumber = regexp.MustCompile(`^[-+]?(\d+\.?\d*|\.\d+)([eE][-+]?\d+)?$`)
)

// convertSetting converts a scalar to the type of its setting, without rounding or guessing.
func convertSetting(from, to reflect.Kind, value any) (any, error) {
	if from == to || from != reflect.String && from != reflect.Bool && from != reflect.Int && from != reflect.Float64 {
		return value, nil
	}
	text := strings.ToLower(strings.TrimSpace(fmt.Sprint(value)))
	digits := strings.ReplaceAll(text, "_", "")
	switch {
	case to == reflect.String:
		return fmt.Sprint(value), nil
	case text == "":
	case to == reflect.Bool:
		switch text {
		case "true", "t", "yes", "y", "on", "1":
			return true, nil
		case "false", "f", "no", "n", "off", "0":
			return false, nil
		}
		return nil, fmt.Errorf("is %q: must be true or false", text)
	case to == reflect.Int:
		base := 0 // for prefixes such as 0x
		if match := wholeNumber.FindStringSubmatch(digits); match != nil {
			digits, base = match[1], 10
		}
		if n, err := strconv.ParseInt(digits, base, strconv.IntSize); err == nil {
			return int(n), nil
		}
		if x, err := strconv.ParseFloat(digits, 64); err == nil && strings.Contains(digits, "e") && x == float64(int32(x)) {
			return int(x), nil
		}
		return nil, fmt.Errorf("is %q: must be a whole number without separators, such as 1000", text)
	case to == reflect.Float64:
		if x, err := strconv.ParseFloat(digits, 64); err == nil && decimalNumber.MatchString(digits) {
			return x, nil
		}
		return nil, fmt.Errorf("is %q: must be a number with a decimal point and no other separators, such as 0.01", text)
	}
	return value, nil
}
