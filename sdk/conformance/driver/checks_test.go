package main

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"
)

func decode[T any](t *testing.T, text string) (v T) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), &v); err != nil {
		t.Fatal(err)
	}
	return v
}

func TestMatches(t *testing.T) {
	for _, test := range []struct {
		got, want string
		matches   bool
	}{
		{`{"a": 1, "b": 2}`, `{"a": 1}`, true},
		{`{"a": 1}`, `{"a": 2}`, false},
		{`{"a": "1"}`, `{"a": 1}`, false},
		{`{}`, `{"a": 0, "b": "", "c": false, "d": [], "e": {}}`, true},
		{`{}`, `{"a": 1}`, false},
		{`null`, `{"a": {"b": true}}`, false},
		{`[1, 2]`, `[1]`, false},
		{`[2, 1]`, `[1, 2]`, false},
		{`{"a": 1}`, `[]`, false},
		{`[1]`, `{}`, false},
		{`{"a": [1]}`, `{"a": "*"}`, true},
		{`{"a": 0}`, `{"a": "*"}`, false},
	} {
		if matches(decode[any](t, test.got), decode[any](t, test.want)) != test.matches {
			t.Errorf("matches(%s, %s) is not %v", test.got, test.want, test.matches)
		}
	}
}

func TestCheckComparesErrors(t *testing.T) {
	muted := &sdkError{object{"code": "muted"}}
	for name, err := range map[string]error{
		"success instead of an error": check(step{Error: "muted"}, object{}, nil),
		"another code":                check(step{Error: "forbidden"}, nil, muted),
		"a timeout":                   check(step{Error: "muted"}, nil, errors.New("no result")),
		"an unexpected error":         check(step{}, nil, muted),
		"a missing field":             check(step{Error: "muted", Gives: object{"message": "*"}}, nil, muted),
	} {
		if err == nil {
			t.Errorf("%s passes", name)
		}
	}
	if err := check(step{Error: "muted"}, nil, muted); err != nil {
		t.Error(err)
	}
}

func TestLostDoubledAndReorderedMessagesFail(t *testing.T) {
	for order, valid := range map[string]bool{"123": true, "12": false, "13": false, "1223": false, "1233": false, "132": false} {
		var stored []any
		subscription := new(call)
		for i, digit := range order {
			stored = append(stored, object{"seq": float64(i + 1), "content": "message " + string(digit)})
			subscription.items = append(subscription.items, object{"event": object{"seq": float64(digit - '0')}}, object{"typing": nil})
		}
		if err := checkNumbered(stored, step{Count: 3}, "seq", "content"); (err == nil) != valid {
			t.Errorf("stored messages %s: %v", order, err)
		}
		if err := subscription.checkOrder(); (err == nil) != strings.HasPrefix("123", order) {
			t.Errorf("delivered events %s: %v", order, err)
		}
	}
}

func TestTranscriptsLoadInOrderOfDamage(t *testing.T) {
	all, err := loadTranscripts("..", func(string) bool { return true })
	if err != nil {
		t.Fatal(err)
	}
	if first, last := all[0].name, all[len(all)-1].name; first != "faults/epoch" || last != "faults/kill" {
		t.Errorf("the run starts with %s and ends with %s", first, last)
	}
	if _, err := loadTranscripts("..", func(string) bool { return false }); err == nil {
		t.Error("an empty selection is accepted")
	}
}
