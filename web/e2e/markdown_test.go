package e2e

import (
	"strings"
	"testing"
)

// hasLoaded reports whether the page has requested a module that loads on demand.
func (p *tab) hasLoaded(module string) bool {
	p.t.Helper()
	return evaluate[bool](p, `performance.getEntriesByType('resource').some((r) => r.name.includes('/app-`+module+`-'))`)
}

// paste puts a text into the composer at once and sends it.
func (p *tab) paste(text string) {
	p.t.Helper()
	p.script("pastes", `{
		const field = document.querySelector('.starling-room .starling-composer textarea')
		field.value = `+quote(text)+`
		field.dispatchEvent(new Event('input'))
	}`)
	p.press("Enter")
}

// lastText is the rendered text of the room's last message.
const lastText = `[...document.querySelectorAll('.starling-room .starling-log .starling-text')].at(-1)`

// rendered sends a text and returns the elements that it became, with href and start as the only attributes.
func (p *tab) rendered(text string) string {
	p.t.Helper()
	before := evaluate[int](p, `document.querySelectorAll('.starling-message').length`)
	p.paste(text)
	p.until("sees the message", `(n) => document.querySelectorAll('.starling-message').length > n`, before)
	return evaluate[string](p, `{
		const show = (n) => {
			if (n.nodeType === Node.TEXT_NODE) return n.data
			const attribute = n.getAttribute('href') ?? n.getAttribute('start')
			const inner = [...n.childNodes].map(show).join('')
			return ['div', 'span'].includes(n.localName) ? inner : n.localName + (attribute ? '=' + attribute : '') + '{' + inner + '}'
		}
		show(`+lastText+`)
	}`)
}

func TestMarkdown(t *testing.T) {
	t.Parallel()
	c := startChat(t)
	zoeTab := c.open(zoe, teamRoom)
	for _, c := range [][2]string{
		{"**bold** *one* _two_ ~~gone~~ `a<b> @bob`", "p{strong{bold} em{one} em{two} s{gone} code{a<b> @bob}}"},
		{"**注意：**这是**重点**。", "p{strong{注意：}这是strong{重点}。}"},
		{"# Title\n- a\n  - b\n\n3. c\n\n> d", "h3{Title}ul{li{aul{li{b}}}}ol=3{li{c}}blockquote{p{d}}"},
		{"|a|b|\n|-|-:|\n|1|2|", "table{thead{tr{th{a}th{b}}}tbody{tr{td{1}td{2}}}}"},
		{"@" + jose.id + " see https://example.org/_a_/*b*/c.", "p{b{bdi{@José García}} see a=https://example.org/_a_/*b*/c{https://example.org/_a_/*b*/c}.}"},
		{"**https://example.org** [mail](mailto:a@example.org)", "p{strong{a=https://example.org{https://example.org}} a=mailto:a@example.org{mail} bdi{(a@example.org)}}"},
		{"[https://a.example](https://b.example)", "p{a=https://b.example{https://a.example} bdi{(b.example)}}"},
		{"![cat](https://example.org/cat.png)", "p{a=https://example.org/cat.png{cat} bdi{(example.org)}}"},
		{"a\x1b[31mb\u202ec \\*d\\*", "p{a␛[31mb\ufffdc *d*}"},
		{">_<", ">_<"},
		{"-", "-"},
	} {
		if got := zoeTab.rendered(c[0]); got != c[1] {
			t.Errorf("%q became\n%s, want\n%s", c[0], got, c[1])
		}
	}
	for _, text := range []string{
		`2*3*4 (a+b)*(c+d)*e 长*宽*高 2**3**4 snake_case_name __init__ src/*.go,lib/*.ts ¯\_(ツ)_/¯ \\host\share &lt; #1`,
		"one\n    two\n===",
		"[a]: b",
		`<img src=x onerror=alert(1)><script>alert(1)</script>`,
		"[a](javascript:alert(1)) [b](JaVa\tScript:x) [c](data:text/html,x) [d](//example.org) [e](/x) <javascript:alert(1)> ![f](data:image/png;base64,AA)",
	} {
		if got := zoeTab.rendered(text); got != "p{"+text+"}" {
			t.Errorf("%q became %q", text, got)
		}
	}
	if !evaluate[bool](zoeTab, `[...document.querySelectorAll('.starling-text a')].every((a) => a.relList.contains('noopener') && a.relList.contains('noreferrer'))`) {
		t.Error("a link lacks noopener or noreferrer")
	}

	zoeTab.rendered("مرحبا بالعالم")
	zoeTab.until("sees Arabic from the right", `() => getComputedStyle(`+lastText+`).direction === 'rtl'`)
	if zoeTab.hasLoaded("highlight") {
		t.Error("the highlighter was loaded before any code")
	}
	if got, want := zoeTab.rendered("```go\nif a < b {\n\t**c**\n}\n```"), "small{go}button{Copy}pre{code{if a < b {\n\t**c**\n}}}"; got != want {
		t.Errorf("a code block became %q, want %q", got, want)
	}
	zoeTab.shows(".starling-code .hljs-keyword", "if")
	zoeTab.script("watches the clipboard", `navigator.clipboard.writeText = async (text) => { window.copied = text }`)
	zoeTab.click("Copy")
	zoeTab.until("has copied the code", `(code) => window.copied === code`, "if a < b {\n\t**c**\n}")
	zoeTab.sees("Copied")
	if !zoeTab.hasLoaded("highlight") {
		t.Error("the highlighter is not a file of its own")
	}
	zoeTab.openToAll("markdown")
}

// Text that is built to be expensive is shown whole, as plain text.
func TestPathologicalMarkdown(t *testing.T) {
	t.Parallel()
	zoeTab := startChat(t).open(zoe, teamRoom)
	table := strings.Repeat("|a", 250) + "\n" + strings.Repeat("|-", 250) + "\n" + strings.Repeat("a\n", 250) + "\n"
	for _, text := range []string{
		strings.Repeat("[", 32000) + "a",
		strings.Repeat("![", 16000) + "a",
		strings.Repeat("[a](", 8000) + "a",
		strings.Repeat("> ", 16000) + "a",
		strings.Repeat("- ", 16000) + "a",
		strings.Repeat("*a ", 1000) + strings.Repeat("a* ", 1000) + "a",
		strings.Repeat("*", 16000) + "a" + strings.Repeat("*", 16000),
		strings.Repeat(table, 20) + "a",
	} {
		if got := zoeTab.rendered(text); got != "p{"+text+"}" {
			t.Errorf("%.20q… became %.60q…", text, got)
		}
	}
}
