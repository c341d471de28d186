package slacktext

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"
)

func TestParseWebhook(t *testing.T) {
	for _, c := range []struct {
		payload string
		want    Post
	}{
		{ // Alertmanager's default template
			`{"channel":"#ops","username":"Alertmanager","attachments":[{"title":"[FIRING:1] DiskFull (db1 >90%)",
			"title_link":"http://am:9093/#/alerts?receiver=ops","text":"","fallback":"unused","footer":"","color":"danger","mrkdwn_in":["text"]}]}`,
			Post{Text: "[[FIRING:1] DiskFull (db1 >90%)](http://am:9093/#/alerts?receiver=ops)", Username: "Alertmanager", Channel: "#ops", Color: "#a30200"},
		},
		{
			`{"attachments":[{"title":":fire: Load\n","title_link":"\nhttp://a.example/?q=a|b\n","text":"\n*Host:* db1\n",
			"fields":[{"title":"Level","value":3}],"actions":[{"text":"Runbook","url":"https://b.example/?a&b"},{"text":"Ack"}]}]}`,
			Post{Text: "[🔥 Load](http://a.example/?q=a%7Cb)\n**Host:** db1\nLevel: 3\n[Runbook](https://b.example/?a&b)"},
		},
		{
			`{"text":"summary","blocks":[{"type":"header","text":{"type":"plain_text","text":"Build <!here>"}},{"type":"divider"},
			{"type":"actions","elements":[{"type":"button","text":{"type":"plain_text","text":"Open"},"url":"https://a.example"}]}]}`,
			Post{Text: "**Build <!here>**\n[Open](https://a.example)"},
		},
		{`{"attachments":[{"fields":[{"title":"Paid"},{"title":"Order","value":9007199254740993}]}]}`, Post{Text: "Paid: \nOrder: 9007199254740993"}},
		{
			`{"blocks":[{"type":"rich_text_section","elements":[{"type":"usergroup","usergroup_id":"S1"},{"type":"text","text":" use "},{"type":"color","value":"#F405B3"}]}]}`,
			Post{Text: "subteam^S1 use #F405B3"},
		},
		{`{"text":"<!here|here> <@ann> <@ann>"}`, Post{Text: "@here @ann @ann", Mentions: []string{"ann"}, Everyone: true, Here: true}},
		{`{"text":"<https://a.test/ | b >"}`, Post{Text: "[b](https://a.test/)"}},
		{`{"text":"rm *a* _b_ c_d","mrkdwn":false}`, Post{Text: `rm \*a\* \_b\_ c_d`}},
		{`{"blocks":[{"type":"markdown","text":"*a* <b> &amp;\n> :c:"}]}`, Post{Text: "*a* <b> &amp;\n> :c:"}},
		{`{"text":"@here @ann. a@b.c","link_names":"1"}`, Post{Text: "@here @ann. a@b.c", Names: []string{"ann"}, Everyone: true, Here: true}},
		{`{"blocks":[{"type":"mrkdwn","text":"@channel","verbatim":true}]}`, Post{Text: "@channel"}},
		{`{"attachments":[{"text":"a","color":"A0f"},{"color":"url(x)"}]}`, Post{Text: "a", Color: "#aa00ff"}},
		{nestedQuotes(3, 1), Post{Text: "> x\n> x"}},
		{`{"text":"<!here> <!channel>"}`, Post{Text: "@here @channel", Everyone: true}},
		{"{\"text\":\"`<!channel>`\"}", Post{Text: "`@channel`"}},
	} {
		if got, err := ParseWebhook([]byte(c.payload)); err != nil || !reflect.DeepEqual(got, c.want) {
			t.Errorf("got %+v and %v, want %+v", got, err, c.want)
		}
	}
}

func TestParseWebhookRefuses(t *testing.T) {
	for _, c := range []struct {
		payload string
		want    error
	}{
		{``, ErrInvalidPayload},
		{`["a"]`, ErrInvalidPayload},
		{`{"text":"a","blocks":` + strings.Repeat("[", maxDepth) + strings.Repeat("]", maxDepth) + `}`, ErrInvalidPayload},
		{`{"text":" ","attachments":[{}]}`, ErrNoText},
		{`{"attachments":[` + strings.Repeat("{},", maxAttachments) + `{}]}`, ErrTooManyAttachments},
	} {
		if _, err := ParseWebhook([]byte(c.payload)); !errors.Is(err, c.want) {
			t.Errorf("%.40s: got %v, want %v", c.payload, err, c.want)
		}
	}
}

func TestRichTextIsKeptOnce(t *testing.T) {
	var blocks any
	err := json.Unmarshal([]byte(`[{"type":"rich_text","elements":[{"type":"rich_text_list","style":"ordered","elements":[
		{"type":"rich_text_section","elements":[{"type":"text","text":"Pump ","style":{"bold":true}},{"type":"text","text":"A&B leaks"}]}]}]}]`), &blocks)
	if err != nil {
		t.Fatal(err)
	}
	const words = "1. *Pump* A&amp;B leaks"
	for text, want := range map[string]string{"": words, standIn: words, words + " ": words + " ", "New report": "New report\n" + words} {
		if got := WithBlocks(text, blocks); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func TestUnknownBlocksKeepTheirText(t *testing.T) {
	for block, want := range map[string]string{
		`{"type":"card","block_id":"b1","body":{"type":"mrkdwn","text":"*Failed*"},"subtitle":"shop","title":"Backup",
		"actions":[{"type":"button","text":"Open","url":"https://a.test","value":"v"}]}`: "Backup\nshop\n**Failed**\n[Open](https://a.test)",
		`{"type":"table","column_settings":[{"align":"left"}],"rows":[[{"type":"raw_text","text":"Host"},"Load"],
		[{"type":"raw_text","text":"db1"},{"type":"raw_number","value":1.5}]]}`: "Host | Load\ndb1 | 1.5",
		`{"type":"future","on":true,"parts":[{"type":"gauge","note":"full","used":97}]}`:             "full\n97",
		`{"type":"section","text":"Pick","accessory":{"type":"static_select","initial_option":"a"}}`: "Pick",
	} {
		if got, err := ParseWebhook([]byte(`{"blocks":[` + block + `]}`)); err != nil || got.Text != want {
			t.Errorf("got %q and %v, want %q", got.Text, err, want)
		}
	}
}

func TestParseMattermost(t *testing.T) {
	const markdown = "*a* **b** ~~c~~ &lt; 1 < 2\n> quote\nnext\n```go\nx := <-c // @all :fire:\n```\n`<!all>` [d](https://a.test/@e)"
	for text, want := range map[string]Post{
		markdown:                     {Text: markdown},
		"@all :fire: @bob":           {Text: "@channel 🔥 @bob", Names: []string{"bob"}, Everyone: true},
		"<!all> <https://a.test|go>": {Text: "@channel [go](https://a.test)", Everyone: true},
		"@here <@u1>":                {Text: "@here @u1", Mentions: []string{"u1"}, Everyone: true, Here: true},
	} {
		quoted, _ := json.Marshal(text)
		for _, payload := range []string{`{"text":%s}`, `{"attachments":[{"text":%s}]}`, `{"attachments":[{"fields":[{"value":%s}]}]}`} {
			got, err := ParseMattermost(fmt.Appendf(nil, payload, quoted))
			if err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("%s: got %+v and %v, want %+v", payload, got, err, want)
			}
		}
	}
}
