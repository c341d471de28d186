package bot

import "testing"

func TestPublicName(t *testing.T) {
	for source, want := range map[string]string{
		"/srv/ann/faq.md":           "faq.md",
		`C:\Users\ann\faq.md`:       "faq.md",
		"manual/faq.md":             "manual/faq.md",
		"https://example.com/faq/1": "https://example.com/faq/1",
	} {
		if got := publicName(source); got != want {
			t.Errorf("%s: got %q, want %q", source, got, want)
		}
	}
}
