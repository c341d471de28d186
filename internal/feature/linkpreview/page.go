package linkpreview

import (
	"bytes"
	"cmp"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/net/html"
	"golang.org/x/net/html/charset"

	"github.com/starling-im/starling/room"
)

const (
	maxTitleBytes       = 200
	maxDescriptionBytes = 400
)

// page is what an HTML document says about itself. image is a URL, which may be relative.
type page struct{ title, description, image string }

// parsePage prefers Open Graph tags to Twitter's, and those to plain HTML. It reads past the head,
// because some pages have the tags in their body.
func parsePage(body []byte, contentType string) page {
	var title string
	var inSVG bool // an icon has a title of its own
	meta := map[string]string{}
	z := html.NewTokenizer(bytes.NewReader(toUTF8(body, contentType)))
	for kind := z.Next(); kind != html.ErrorToken; kind = z.Next() {
		switch name, _ := z.TagName(); string(name) {
		case "svg":
			inSVG = kind == html.StartTagToken
		case "title":
			if title == "" && !inSVG && kind == html.StartTagToken && z.Next() == html.TextToken {
				title = string(z.Text())
			}
		case "meta":
			readMeta(z, meta)
		}
	}
	return page{
		title:       oneLine(cmp.Or(meta["og:title"], meta["twitter:title"], title), maxTitleBytes),
		description: oneLine(cmp.Or(meta["og:description"], meta["twitter:description"], meta["description"]), maxDescriptionBytes),
		image:       cmp.Or(meta["og:image"], meta["twitter:image"]),
	}
}

// readMeta adds the current tag to meta, unless an earlier one had the same name.
func readMeta(z *html.Tokenizer, meta map[string]string) {
	attributes := map[string]string{}
	for more := true; more; {
		var key, value []byte
		key, value, more = z.TagAttr()
		attributes[string(key)] = string(value)
	}
	name := strings.ToLower(cmp.Or(attributes["property"], attributes["name"]))
	meta[name] = cmp.Or(meta[name], strings.TrimSpace(attributes["content"]))
}

func toUTF8(body []byte, contentType string) []byte {
	encoding, _, certain := charset.DetermineEncoding(body, contentType)
	// The guess covers only the first kilobyte. The size limit may have cut the last character.
	if !certain && utf8.Valid(body[:bytes.LastIndexByte(body, '>')+1]) {
		return body
	}
	decoded, _ := encoding.NewDecoder().Bytes(body) // replaces what is invalid
	return decoded
}

// oneLine shortens a text, and removes its line breaks and control characters.
func oneLine(text string, size int) string {
	words := strings.FieldsFunc(strings.ToValidUTF8(text, ""), func(r rune) bool {
		return unicode.In(r, unicode.White_Space, unicode.Cc, unicode.Bidi_Control)
	})
	return strings.Clone(room.Shorten(strings.Join(words, " "), size))
}
