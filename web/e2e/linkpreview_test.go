package e2e

import (
	"fmt"
	"html"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// newsSite serves pages to nodes. It fails the test if a browser calls.
func newsSite(t *testing.T) (url string) {
	photo := picture(t)
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasPrefix(r.UserAgent(), "Starling") || r.URL.Path == "/code" {
			t.Errorf("%s requested %s", r.UserAgent(), r.URL)
		}
		if r.URL.Path == "/photo" {
			http.ServeFile(w, r, photo)
			return
		}
		fmt.Fprintf(w, `<title>All about %s</title><meta property="og:image" content="/photo"><meta name="description" content="%s">`,
			r.URL.Path[1:], html.EscapeString(htmlText)+strings.Repeat(" Where to go and what to bring.", 9))
	}))
	t.Cleanup(site.Close)
	return site.URL
}

func TestLinkPreviews(t *testing.T) {
	t.Parallel()
	const card = ".starling-link-preview"
	site := newsSite(t)
	c := startChat(t, "--link-preview-networks", "127.0.0.1/32")
	c.cli("apps", "set", "myapp", "--link-previews")
	for range 30 {
		c.send(zoe, teamRoom, "Good morning")
	}
	p := c.open(zoe, teamRoom)
	seq := c.send(jose, teamRoom, "Not `"+site+"/code`, but [this]("+site+"/cafés).")
	p.shows(card, "All about cafés")
	p.say("Or " + site + "/sunsets?")
	p.shows(card, "All about sunsets")
	p.until("sees both images, at the end of the list", `(card) => {
		const log = document.querySelector('.starling-log')
		return [...document.querySelectorAll(card + ' img')].filter((img) => img.naturalWidth).length === 2 && log.scrollHeight - log.scrollTop - log.clientHeight < 2
	}`, card)
	p.parsedNothing()
	p.check("link previews")

	c.call("MessageService/EditMessage", object{"room": teamRoom, "seq": seq, "actAs": jose.id, "content": "Never mind"})
	p.sees("Never mind")
	reply := c.send(sam, teamRoom, "**"+site+"/trains**", object{"thread": seq})
	p.click("1 reply")
	p.shows(card, "All about trains")
	c.call("MessageService/RecallMessage", object{"room": teamRoom, "seq": reply, "actAs": sam.id})
	p.until("sees only the preview of her own message", `(card) => document.querySelectorAll(card).length === 1`, card)
}
