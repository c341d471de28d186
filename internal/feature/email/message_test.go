package email

import (
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/feature/email/emailtest"
)

func TestParseAddress(t *testing.T) {
	for text, want := range map[string]string{
		" Ann@Example.COM ":            "ann@example.com",
		`"Lee, Ann" <a+b@example.com>`: "a+b@example.com",
		"o'neil@bücher.example":        "o'neil@xn--bcher-kva.example",

		"": "", "ann": "", "ann@localhost": "", "ann@127.0.0.1": "", "ann@[127.0.0.1]": "", "a..b@example.com": "",
		"a@example.com, b@example.com": "", "a@example.com\r\nBcc: b@example.com": "", `"a b"@example.com`: "",
		`"a@b.example"@example.com`: "", "\u212aim@example.com": "", "=?utf-8?q?a?=@example.com": "",
		strings.Repeat("a", 65) + "@example.com": "",
	} {
		got, err := ParseAddress(text)
		if got != want || Permanent(err) != (want == "") {
			t.Errorf("%q gives %q, %v; want %q", text, got, err, want)
		}
	}
}

func TestTextStaysText(t *testing.T) {
	for subject, want := range map[string]string{
		"Ann\r\nBcc: eve@example.com":     "Ann Bcc: eve@example.com",
		"=?utf-8?q?a=0D=0ABcc:_eve?= 你好":  "=?utf-8?q?a=0D=0ABcc:_eve?= 你好",
		"=?utf-8?q?a=0D=0ABcc:_eve?=":     "=?utf-8?q?a=0D=0ABcc:_eve?=",
		"<b>a\u2028b\u202ec\x1b[2J</b> 三": "<b>a bc[2J</b> 三",
		strings.Repeat("x", 2000):         strings.Repeat("x", maxSubjectRunes-1) + "…",
	} {
		relay := new(emailtest.Relay)
		text := "<script>x</script>\r\n.\r\nQUIT\r.\n" + strings.Repeat("长", 2000) + "\x1b=41\n"
		if f := send(t, relay, emailtest.Settings(), Message{To: "ann@example.com", Subject: subject, Text: text}); f != nil {
			t.Fatal(f.text)
		}
		m := relay.Mails()[0]
		wantText := "<script>x</script>\n.\nQUIT\n.\n" + strings.Repeat("长", 2000) + "=41\n"
		if m.Subject != want || m.Text != wantText || m.Header.Get("Bcc") != "" {
			t.Errorf("the subject %.40q arrives as %q, with the text %.80q", subject, m.Subject, m.Text)
		}
		if kind := m.Header.Get("Content-Type"); kind != "text/plain; charset=UTF-8" {
			t.Errorf("the type is %s", kind)
		}
		for line := range strings.Lines(m.Raw) {
			if len(line) > 998 {
				t.Errorf("a line has %d bytes", len(line))
			}
		}
	}
}

func TestHeaders(t *testing.T) {
	relay, link := new(emailtest.Relay), "https://chat.example.com/stop?t="+strings.Repeat("a", 200)
	first := Message{To: "ann@example.com", ID: "room/secret", Unsubscribe: link}
	for _, m := range []Message{first, first, {To: first.To, ID: "other"}, {To: first.To}, {To: first.To}} {
		if f := send(t, relay, emailtest.Settings(), m); f != nil {
			t.Fatal(f.text)
		}
	}
	mails, ids := relay.Mails(), map[string]bool{}
	for _, m := range mails {
		ids[m.ID] = true
	}
	if id := mails[0].ID; id != mails[1].ID || len(ids) != 4 || !strings.HasSuffix(id, "@example.com>") {
		t.Errorf("the IDs are %v", ids)
	}
	for name, want := range map[string]string{
		"List-Unsubscribe": "<" + link + ">", "List-Unsubscribe-Post": "List-Unsubscribe=One-Click",
		"From": `"Chat" <chat@example.com>`, "To": "<ann@example.com>", "Auto-Submitted": "auto-generated",
	} {
		if got := mails[0].Header.Get(name); got != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
	if strings.Contains(mails[0].Raw, "secret") || strings.Contains(mails[2].Raw, "Unsubscribe") {
		t.Errorf("the mails are\n%s\n%s", mails[0].Raw, mails[2].Raw)
	}
}

func TestInvalidMessagesAreRefusedForGood(t *testing.T) {
	for name, m := range map[string]Message{
		"no recipient": {},
		"long text":    {To: "a@example.com", Text: strings.Repeat("x", MaxTextBytes+1)},
		"http link":    {To: "a@example.com", Unsubscribe: "http://example.com/"},
		"two lines":    {To: "a@example.com", Unsubscribe: "https://example.com/\r\nBcc:b@example.com"},
		"two links":    {To: "a@example.com", Unsubscribe: "https://example.com/>,<mailto:b@example.com"},
	} {
		if err := clean(&m); !Permanent(err) {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestPrintedMailCannotLeaveItsFrame(t *testing.T) {
	var out strings.Builder
	m := Message{To: "ann@example.com", Subject: "a\nb", Text: "one\r\x1b[2Jtwo\n"}
	if err := clean(&m); err != nil || printMail(&out, "demo", &m) != nil {
		t.Fatal(err)
	}
	want := "Mail of app demo, which has no relay:\n  | To: ann@example.com\n  | Subject: a b\n  | \n  | one\n  | [2Jtwo\n"
	if out.String() != want {
		t.Errorf("got %q", out.String())
	}
}

func TestSettingsAreChecked(t *testing.T) {
	type settings = admin.EmailSettings
	for want, change := range map[string]func(*settings){
		"smtp.test:587 starttls":  func(e *settings) { e.Relay = "SMTP.test" },
		"smtp.test:465 tls":       func(e *settings) { e.Relay = "smtp.test:465" },
		"[::1]:25 none":           func(e *settings) { e.Relay, e.Security = "[::1]", "none" },
		"only to a loopback":      func(e *settings) { e.Security = "none" },
		"must be HOST or":         func(e *settings) { e.Relay = "smtp://smtp.test" },
		"without a user":          func(e *settings) { e.Relay = "me:" + e.Password + "@smtp.test" },
		"invalid security":        func(e *settings) { e.Security = "ssl" },
		"invalid sender":          func(e *settings) { e.From = "Chat\n<chat@example.com>" },
		"invalid URL":             func(e *settings) { e.URL = "https://chat.example.com/chat" },
		"invalid delay":           func(e *settings) { e.DelaySeconds = uint32((25 * time.Hour).Seconds()) },
		"PEM":                     func(e *settings) { e.CA = "x" },
		"a user and a password":   func(e *settings) { e.User = "" },
		"one line":                func(e *settings) { e.Password += "\nmore" },
		"XOAUTH2 needs":           func(e *settings) { e.ClientID = "id" },
		"must use https":          func(e *settings) { e.ClientID, e.TokenURL = "id", "http://login.test/token" },
		"exceeds the limit of 32": func(e *settings) { e.Scope = strings.Repeat("x", maxSettingsBytes) },
	} {
		e := emailtest.Settings()
		change(&e)
		err := prepare(&e)
		got := e.Relay + " " + e.Security
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) || strings.Contains(got, emailtest.Password) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestMergeKeepsTheKeysOfBothSides(t *testing.T) {
	relay := func(name string) storedRelay { return storedRelay{EmailSettings: admin.EmailSettings{Relay: name}} }
	current := document{Relays: map[string]storedRelay{"": relay("new")}, Keys: [][]byte{{1}}}
	archived := document{Relays: map[string]storedRelay{"": relay("old"), "plant": relay("own")}, Keys: [][]byte{{2}, {1}}}
	items := merge("demo", &current, archived)
	if len(items) != 3 || current.Relays[""].Relay != "new" || len(current.Relays) != 2 {
		t.Errorf("the merge reports %+v, and leaves %+v", items, current.Relays)
	}
	if len(current.Keys) != 2 || current.Keys[0][0] != 1 {
		t.Errorf("the keys are %v", current.Keys)
	}
}
