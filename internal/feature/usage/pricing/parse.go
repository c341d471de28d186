package pricing

import (
	"errors"
	"fmt"
	"math/big"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

const (
	// MaxFileBytes limits a price file.
	MaxFileBytes = 64 << 10

	defaultDecimals = 6
	maxDecimals     = 12
)

// Prices is a parsed price file.
type Prices struct {
	currency string
	decimals int
	rates    map[string]rate // by item
}

// rate is the price of one unit, with both as the file has them.
type rate struct {
	price, size *big.Rat
	text, unit  string
}

var (
	decimal      = regexp.MustCompile(`^(\d{1,15}(\.\d{1,18})?|\.\d{1,18})$`)
	positive     = regexp.MustCompile(`^[1-9]\d{0,14}$`)
	bits         = regexp.MustCompile(`\b[KMGT]i?b\b`) // would be off by a factor of 8
	currencyCode = regexp.MustCompile(`^\pL{1,16}$`)
	multiples    = map[string]uint64{"thousand": 1e3, "million": 1e6, "billion": 1e9}
)

// Parse reads a price file. Its lines are "ITEM: PRICE per UNIT", "currency: CODE" or
// "decimals: N", and "#" starts a comment. Errors start with name and the line number.
func Parse(name, text string) (*Prices, error) {
	if len(text) > MaxFileBytes {
		return nil, fmt.Errorf("%s has %d bytes, but the limit of a price file is %d", name, len(text), MaxFileBytes)
	}
	p, seen := &Prices{decimals: defaultDecimals, rates: map[string]rate{}}, map[string]int{}
	text = strings.NewReplacer("\r\n", "\n", "\r", "\n", "\ufeff", "").Replace(text)
	for i, line := range strings.Split(text, "\n") {
		line, _, _ = strings.Cut(line, "#")
		if line = strings.TrimSpace(line); line == "" || line == "---" {
			continue
		}
		key, value, ok := strings.Cut(line, ":")
		key = strings.ToLower(unquote(key))
		var err error
		switch {
		case !ok || strings.HasPrefix(line, "{"):
			err = fmt.Errorf(`invalid line %.60q: must have the form "egress: 0.09 per GB"`, line)
		case seen[key] > 0:
			err = fmt.Errorf("%s is already set on line %d", key, seen[key])
		default:
			err = p.set(key, unquote(value))
		}
		if err != nil {
			return nil, fmt.Errorf("%s:%d: %w", name, i+1, err)
		}
		seen[key] = i + 1
	}
	if len(p.rates) == 0 {
		return nil, fmt.Errorf(`%s has no prices: add lines such as "messages: 1.00 per million"`, name)
	}
	return p, nil
}

// unquote removes white space, and the quotes that YAML allows.
func unquote(s string) string {
	s = strings.TrimSpace(s)
	if n := len(s); n >= 2 && s[0] == s[n-1] && (s[0] == '"' || s[0] == '\'') {
		return s[1 : n-1]
	}
	return s
}

func (p *Prices) set(key, value string) (err error) {
	switch i := slices.IndexFunc(items, func(it item) bool { return it.name == key }); {
	case key == "currency":
		if p.currency = value; !currencyCode.MatchString(value) {
			return fmt.Errorf("invalid currency %.40q: must be a code of letters, such as USD", value)
		}
	case key == "decimals":
		if p.decimals, err = strconv.Atoi(value); err != nil || p.decimals < 0 || p.decimals > maxDecimals {
			return fmt.Errorf("invalid decimals %.40q: must be a whole number from 0 to %d", value, maxDecimals)
		}
	case i < 0:
		names := []string{"currency", "decimals"}
		for _, it := range items {
			names = append(names, it.name)
		}
		return fmt.Errorf("unknown key %.40q: must be one of %s", key, strings.Join(names, ", "))
	default:
		if p.rates[key], err = parseRate(value, items[i].dimension); err != nil {
			return fmt.Errorf(`%w, as in "%s: 0.25 %s"`, err, key, items[i].example)
		}
	}
	return nil
}

// parseRate reads "PRICE per UNIT". Only a price of zero needs no unit.
func parseRate(value string, d dimension) (r rate, err error) {
	words := strings.Fields(strings.Replace(value, "/", " per ", 1))
	if len(words) == 0 {
		return r, errors.New("missing price: give a number and a unit")
	}
	if r.text = words[0]; !decimal.MatchString(r.text) {
		return r, fmt.Errorf("invalid price %.40q: use only digits and a decimal point", r.text)
	}
	if r.text[0] == '.' {
		r.text = "0" + r.text
	}
	r.price, _ = new(big.Rat).SetString(r.text)
	if len(words) == 1 && r.price.Sign() == 0 {
		words = append(words, strings.Fields(d.example)...)
	}
	if len(words) < 3 || !strings.EqualFold(words[1], "per") {
		return r, fmt.Errorf(`invalid price %.60q: the number must be followed by "per" and a unit`, value)
	}
	r.unit = strings.Join(words[2:], " ")
	if r.size = parseUnit(strings.Fields(strings.ToLower(r.unit)), d); r.size == nil || bits.MatchString(r.unit) {
		return r, fmt.Errorf("invalid unit %.40q: it must fit the item", r.unit)
	}
	return r, nil
}

// parseUnit returns the size of "[NUMBER] [thousand|million|billion] [UNIT]", or nil.
func parseUnit(words []string, d dimension) *big.Rat {
	size := whole(1)
	if positive.MatchString(words[0]) {
		size.SetString(words[0])
		words = words[1:]
	}
	if len(words) > 0 && multiples[words[0]] > 0 {
		size, words = times(size, whole(multiples[words[0]])), words[1:]
	}
	if d.units == nil && len(words) == 0 {
		return size
	}
	if unit := d.units[strings.TrimSuffix(strings.Join(words, "-"), "s")]; unit != nil {
		return times(size, unit)
	}
	return nil
}
