package admin

import (
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/starling-im/starling/wire"
)

type (
	argsMarshaler   interface{ MarshalArgs() []string }
	argsUnmarshaler interface{ UnmarshalArgs([]string) error }
)

// codec converts between an argument struct and the strings of a query.
type codec struct {
	op         string
	positional []field
	named      []field // flags and keys
	rest       *field
	envelope   *field
	min, max   int // number of arguments
	app, room  int // positions, or -1
}

// field is a struct field with the options of its tag.
type field struct {
	index          int
	name           string
	optional, json bool
	flag, key      string
	bits           int
}

// maxRestArgs limits a final list that has no max option.
const maxRestArgs = 1024

func newCodec(op string, t reflect.Type) *codec {
	c := &codec{op: op, app: -1, room: -1}
	if t.Implements(reflect.TypeFor[argsMarshaler]()) {
		return c
	}
	for i := range t.NumField() {
		options := map[string]string{}
		for option := range strings.SplitSeq(t.Field(i).Tag.Get("arg"), ",") {
			name, value, _ := strings.Cut(option, "=")
			if !slices.Contains([]string{"", "optional", "bits", "min", "max", "json", "flag", "key", "envelope", "app", "room"}, name) {
				panic(fmt.Sprintf("admin: operation %s: unknown option %q", op, option))
			}
			options[name] = value
		}
		c.add(t.Field(i), options)
	}
	return c
}

func (c *codec) add(sf reflect.StructField, options map[string]string) {
	has := func(name string) bool { _, ok := options[name]; return ok }
	number := func(name string) int { n, _ := strconv.Atoi(options[name]); return n }
	f := field{
		index: sf.Index[0], name: strings.ToLower(sf.Name), optional: has("optional"), json: has("json"),
		flag: options["flag"], key: options["key"], bits: number("bits"),
	}
	switch {
	case has("envelope"):
		c.envelope = &f
	case f.flag != "" || f.key != "":
		c.named = append(c.named, f)
		c.max++
	case sf.Type.Kind() == reflect.Slice && !f.json:
		c.rest = &f
		c.min += number("min")
		c.max += cmp.Or(number("max"), maxRestArgs)
	default:
		f.format(reflect.Zero(sf.Type)) // panics now for an unsupported type
		if has("app") {
			c.app = len(c.positional)
		}
		if has("room") {
			c.room = len(c.positional)
		}
		c.positional = append(c.positional, f)
		c.max++
		if !f.optional {
			c.min = len(c.positional)
		}
	}
}

func (c *codec) encode(args reflect.Value) *wire.Query {
	q := &wire.Query{What: c.op}
	if c.envelope != nil {
		q.App = args.Field(c.envelope.index).String()
	}
	var tail []string
	if c.rest != nil {
		tail = slices.Clone(args.Field(c.rest.index).Interface().([]string))
	}
	for _, f := range c.named {
		switch v := args.Field(f.index); {
		case f.flag != "":
			if v.Bool() {
				tail = append(tail, f.flag)
			}
		case v.Len() == 0:
		case v.Kind() == reflect.Slice:
			tail = append(tail, f.key+"="+strings.Join(v.Interface().([]string), ","))
		default:
			tail = append(tail, f.key+"="+v.String())
		}
	}
	sent := c.positional
	for len(tail) == 0 && len(sent) > 0 && sent[len(sent)-1].optional && args.Field(sent[len(sent)-1].index).IsZero() {
		sent = sent[:len(sent)-1]
	}
	for _, f := range sent {
		q.Args = append(q.Args, f.format(args.Field(f.index)))
	}
	q.Args = append(q.Args, tail...)
	return q
}

func (c *codec) decode(q *wire.Query, args reflect.Value) error {
	if n := len(q.Args); n < c.min || n > c.max {
		return wire.Errorf(wire.CodeBadRequest, "%q takes %d to %d arguments, not %d", c.op, c.min, c.max, n)
	}
	if c.envelope != nil {
		args.Field(c.envelope.index).SetString(q.App)
	}
	given := min(len(q.Args), len(c.positional))
	for i, f := range c.positional[:given] {
		if err := f.parse(q.Args[i], args.Field(f.index)); err != nil {
			return wire.Errorf(wire.CodeBadRequest, "%q: invalid %s: %v", c.op, f.name, err)
		}
	}
	tail := q.Args[given:]
	if c.rest != nil && len(tail) > 0 {
		args.Field(c.rest.index).Set(reflect.ValueOf(slices.Clone(tail)))
		return nil
	}
	for _, arg := range tail {
		if err := c.decodeNamed(arg, args); err != nil {
			return err
		}
	}
	return nil
}

func (c *codec) decodeNamed(arg string, args reflect.Value) error {
	key, value, _ := strings.Cut(arg, "=")
	var allowed []string
	for _, f := range c.named {
		switch v := args.Field(f.index); {
		case f.flag != "" && f.flag == arg:
			v.SetBool(true)
			return nil
		case f.flag != "":
			allowed = append(allowed, f.flag)
		case f.key != key || value == "":
			allowed = append(allowed, f.key+"=VALUE")
		case v.Kind() == reflect.Slice:
			v.Set(reflect.ValueOf(strings.Split(value, ",")))
			return nil
		default:
			v.SetString(value)
			return nil
		}
	}
	return wire.Errorf(wire.CodeBadRequest, "%q: invalid argument %q: must be one of %s", c.op, arg, strings.Join(allowed, ", "))
}

func (f field) format(v reflect.Value) string {
	switch {
	case f.json:
		text, err := json.Marshal(v.Interface())
		if err != nil {
			return "" // the receiver refuses it
		}
		return string(text)
	case v.Kind() == reflect.Pointer && v.IsNil():
		return ""
	case v.Kind() == reflect.Pointer:
		return f.format(v.Elem())
	case v.Kind() == reflect.String:
		return v.String()
	case v.CanUint():
		return strconv.FormatUint(v.Uint(), 10)
	case v.CanInt():
		return strconv.FormatInt(v.Int(), 10)
	}
	panic(fmt.Sprintf("admin: argument %s has the unsupported type %s", f.name, v.Type()))
}

func (f field) parse(text string, v reflect.Value) error {
	switch {
	case f.json:
		return json.Unmarshal([]byte(text), v.Addr().Interface())
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		f.optional = false // the argument is present
		return f.parse(text, v.Elem())
	case v.Kind() == reflect.String:
		v.SetString(text)
	case text == "" && f.optional:
	case v.CanUint():
		bits := cmp.Or(f.bits, v.Type().Bits())
		n, err := strconv.ParseUint(text, 10, bits)
		if err != nil {
			return fmt.Errorf("%q is not a whole number from 0 to 2^%d-1", text, bits)
		}
		v.SetUint(n)
	default:
		n, err := strconv.ParseInt(text, 10, cmp.Or(f.bits, v.Type().Bits()))
		if err != nil {
			return fmt.Errorf("%q is not a whole number", text)
		}
		v.SetInt(n)
	}
	return nil
}
