package botcmd

import (
	"encoding/json"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

// build parses the flags of put in a folder that holds files.
func build(t *testing.T, files map[string]string, flags string) (admin.Bot, error) {
	t.Helper()
	return change(t, nil, files, flags)
}

// change is build for a bot that may exist.
func change(t *testing.T, stored *admin.BotInfo, files map[string]string, flags string) (admin.Bot, error) {
	t.Helper()
	t.Chdir(t.TempDir())
	for name, content := range files {
		if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	var cmd cobra.Command
	p := putFlags{changed: cmd.Flags().Changed, stdin: strings.NewReader("from-stdin\n")}
	p.define(&cmd)
	if err := cmd.ParseFlags(strings.Fields(flags)); err != nil {
		t.Fatal(err)
	}
	return p.build("helper", stored)
}

const required = "--url https://a.example/v1 --model m "

func TestKeyFilesInAnyEncoding(t *testing.T) {
	for _, content := range []string{"sk-1", "sk-1\n", " sk-1\r\n\r\n", "\xef\xbb\xbfsk-1\r\n", "\xff\xfes\x00k\x00-\x001\x00\r\x00\n\x00"} {
		if b, err := build(t, map[string]string{"key": content}, required+"--key-file key"); err != nil || b.Key != "sk-1" {
			t.Errorf("%q: got key %q, %v", content, b.Key, err)
		}
	}
}

func TestFlagsOverrideTheFile(t *testing.T) {
	file := `{"name": "other", "url": "https://a.example/v1", "model": "small", "has_key": true, "max_hops": 1, "silence_timeout": "5s",
		"fallback": {"url": "https://b.example/v1"}, "tools": [{"name": "t", "url": "https://t.example"}]}`
	b, err := build(t, map[string]string{"bot.json": file, "prompt": "Be brief.\r\nBe kind.\r\n", "secret": "s3\n"},
		"--file bot.json --model large --temperature 0 --fallback-model spare --fallback-key-file - --system-file prompt --tool-secret-file t=secret")
	got, _ := json.Marshal(b)
	want := `{"name":"helper","url":"https://a.example/v1","model":"large","system":"Be brief.\nBe kind.","has_key":true,` +
		`"fallback":{"url":"https://b.example/v1","model":"spare","key":"from-stdin","has_key":false},"temperature":0,"silence_timeout":"5s","max_hops":1,` +
		`"tools":[{"name":"t","url":"https://t.example","secret":"s3","has_secret":false}]}`
	if err != nil || string(got) != want {
		t.Errorf("got %s, %v\nwant %s", got, err, want)
	}
}

func TestOmittedSettingsAreKept(t *testing.T) {
	full := admin.Bot{
		Name: "helper", URL: "https://a.example/v1", Model: "m", System: "Be brief.", Knowledge: []string{"faq"},
		Presets: map[string]admin.BotPreset{"poet": {Model: "p"}}, Fallback: &admin.BotFallback{Model: "spare"},
		ContextTokens: 1, MaxOutputTokens: 2, Temperature: new(0.5), FirstTokenTimeout: 3, SilenceTimeout: 4,
		MaxHops: 1, AskerContextOnly: true, Regions: []string{"fra"}, AutoContext: true,
		Tools:   []admin.BotTool{{Name: "t", URL: "https://t.example", Type: admin.BotToolHTTP}},
		Request: &admin.BotRequest{Fields: map[string]json.RawMessage{"top_k": json.RawMessage("5")}},
	}
	for field, value := range reflect.ValueOf(full).Fields() {
		if value.IsZero() && field.Name != "Key" && field.Name != "HasKey" {
			t.Errorf("the test does not set %s", field.Name)
		}
	}
	files := map[string]string{"bot.json": `{"model": "n", "knowledge": [], "max_hops": 0}`}
	for flags, edit := range map[string]func(*admin.Bot){
		"--url https://b.example/v1": func(b *admin.Bot) { b.URL = "https://b.example/v1" },
		"--reset regions,fallback":   func(b *admin.Bot) { b.Regions, b.Fallback = nil, nil },
		"--asker-context-only=false": func(b *admin.Bot) { b.AskerContextOnly = false },
		required + "--reset all":     func(b *admin.Bot) { *b = admin.Bot{Name: b.Name, URL: b.URL, Model: b.Model} },
		"--file bot.json": func(b *admin.Bot) {
			b.Model, b.Knowledge, b.MaxHops, b.Tools, b.Presets = "n", []string{}, 0, nil, nil
		},
	} {
		want := full
		edit(&want)
		got, err := change(t, &admin.BotInfo{Bot: full.WithDefaults()}, files, flags)
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, %v\nwant %+v", flags, got, err, want)
		}
	}
}

func TestFieldsAndHeaders(t *testing.T) {
	b, err := build(t, map[string]string{"bot.json": `{"request": {"headers": {"x-auth": "old"}}}`, "auth": "Token t\r\n"},
		required+`--file bot.json --field effort=low --field top_k=5 --field seed=null --header-file X-Auth=auth`)
	got, _ := json.Marshal(b.Request)
	if want := `{"fields":{"effort":"low","seed":null,"top_k":5},"headers":{"X-Auth":"Token t"}}`; err != nil || string(got) != want {
		t.Errorf("got %s, %v", got, err)
	}
}

func TestCommentsAndTrailingCommas(t *testing.T) {
	b, err := parseSettings(`// the "shop's bot
		{"url": "https://a.example/v1", /* two
		lines */ "system": "Say \"/* a */,]\" \\", "regions": ["fra", /**/ ], "budget": {"window": 1}, // last
		} // end`)
	if err != nil || b.URL != "https://a.example/v1" || b.System != `Say "/* a */,]" \` || len(b.Regions) != 1 {
		t.Errorf("got %+v, %v", b, err)
	}
	for _, text := range []string{
		`{,}`, `{"regions": ["a",,]}`, `{"model":,}`, `{/* open }`, `{# no`, `{"model": "m"`, `{"system": "a`, `{} }`,
		`{"modell": "m"}`, `{"max_hops": "3"}`, `{"silence_timeout": "5"}`,
	} {
		if _, err := parseSettings("/* é\n*/\n" + text + "\n\n"); err == nil || !strings.HasPrefix(err.Error(), "line 3: ") {
			t.Errorf("%s: got %v, want an error in line 3", text, err)
		}
	}
	if _, err := parseSettings(`{"tools": [{"allow": [/* "find" */]}]}`); err == nil {
		t.Error("an empty list of allowed tools was accepted")
	}
}

func TestBadInputIsNamed(t *testing.T) {
	files := map[string]string{
		"empty": "\n", "two": "sk-secret\nsk-other\n", "large": strings.Repeat("x", maxFileBytes+1), "typo": `{"modell": "m"}`,
		"syntax": "{\n\"model\": 'm'}", "type": `{"max_hops": "3"}`, "unit": `{"silence_timeout": "5"}`, "twice": "{} {}",
	}
	for flags, want := range map[string]string{
		"--model m":                               "missing --url",
		"--url https://a.example":                 "missing --model",
		required + "--key-file empty":             "empty is empty",
		required + "--key-file two":               "must contain only the key",
		required + "--key-file large":             "more than 262144 bytes",
		required + "--key-file missing":           "missing",
		required + "--key-file=":                  "needs a file name",
		required + "--key-file - --system-file -": "only one file",
		required + "--system a --system-file two": "cannot use --system with",
		required + "--fallback-key-file two":      "requires --fallback-url",
		required + "--tool-secret-file t=two":     "with a tool from --file",
		required + "--temperature NaN":            "invalid --temperature",
		required + "--header-file sk-secret":      "must be HEADER=FILE",
		required + "--header-file a=two":          "on one line",
		required + "--field a={b}":                "invalid --field",
		"--file typo":                             `unknown field "modell"`,
		"--file syntax":                           "line 2",
		"--file type":                             "max_hops cannot be a JSON string",
		"--file unit":                             "must have a unit",
		"--file twice":                            "exactly one JSON object",
		"--file empty":                            "exactly one JSON object",
	} {
		if _, err := build(t, files, flags); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "sk-") {
			t.Errorf("%s: got %v, want %q", flags, err, want)
		}
	}
}

func TestOutputHasNoTerminalEscapes(t *testing.T) {
	var out strings.Builder
	a := &app{&cli.App{Stdout: &out}}
	const hostile = "a\x1b[2J\u009b\r\a\nb"
	if err := a.printTest(admin.BotTest{Model: hostile, Answer: hostile, Report: &admin.BotTestReport{Checks: []admin.BotCheck{{Name: hostile, Detail: hostile}}}}); err != nil {
		t.Fatal(err)
	}
	if err := a.printBot(description{BotInfo: admin.BotInfo{Bot: admin.Bot{System: hostile, Presets: map[string]admin.BotPreset{"p": {System: hostile}}}}}); err != nil {
		t.Fatal(err)
	}
	failure := a.printTest(admin.BotTest{Failure: hostile})
	if text := out.String() + failure.Error(); strings.ContainsAny(text, "\x1b\u009b\r\a") || !strings.Contains(text, "\nb\n") {
		t.Errorf("printed %q", text)
	}
}

func TestFailedTestIsAnErrorWithJSON(t *testing.T) {
	var out strings.Builder
	err := (&app{&cli.App{Stdout: &out, JSON: true}}).printTest(admin.BotTest{Failure: "no key"})
	if err == nil || !strings.Contains(out.String(), `"failure":"no key"`) {
		t.Errorf("printed %q and returned %v", &out, err)
	}
}
