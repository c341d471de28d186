package files

import (
	"bytes"
	"cmp"
	"mime"
	"slices"
	"strings"

	"github.com/gabriel-vasile/mimetype"
)

const (
	binaryType = "application/octet-stream"
	plainType  = "text/plain"
	// sniffBytes is how much of a file's beginning decides its type.
	sniffBytes = 3072
)

// mediaContainer is a format that can hold audio alone or video, which its first
// bytes often do not tell apart.
type mediaContainer struct {
	offset int
	magic  string
	types  []string // the first one is for audio
}

var mediaContainers = []mediaContainer{
	{4, "ftyp", []string{
		"audio/mp4", "audio/x-m4a", "audio/m4a", "audio/x-m4b", "audio/3gpp", "audio/3gpp2",
		"video/mp4", "video/x-m4v", "video/quicktime", "video/3gpp", "video/3gpp2",
	}},
	{0, "\x1a\x45\xdf\xa3", []string{"audio/webm", "audio/matroska", "audio/x-matroska", "video/webm", "video/matroska", "video/x-matroska"}},
	{0, "OggS", []string{"audio/ogg", "audio/opus", "audio/vorbis", "video/ogg", "application/ogg"}},
	{0, "\x30\x26\xb2\x75", []string{"audio/x-ms-wma", "video/x-ms-wmv", "video/x-ms-asf"}},
}

// openContainers are formats on which more types are built than the library knows.
var openContainers = []string{"application/zip", "application/x-ole-storage", "application/gzip", "application/x-tar", "application/vnd.sqlite3", "image/tiff"}

// typeOf returns the media type of a file that starts with begin. The claimed type
// wins if it fits those bytes. Otherwise the detected type does.
func typeOf(begin []byte, claimed string) string {
	begin = begin[:min(len(begin), sniffBytes)]
	detected := mimetype.Detect(begin)
	claim, params, err := mime.ParseMediaType(claimed)
	if err != nil || !strings.Contains(claim, "/") || claim == binaryType {
		return detected.String()
	}
	if isText(begin, detected) && isTextType(claim) {
		return textType(detected, claim, params["charset"])
	}
	for _, c := range mediaContainers {
		switch {
		case !bytes.HasPrefix(begin[min(c.offset, len(begin)):], []byte(c.magic)) || topLevel(detected.String()) == "image":
		case slices.Contains(c.types, claim):
			return claim
		case topLevel(claim) == "audio": // recorders often name the wrong container
			return c.types[0]
		}
	}
	if fits(detected, claim) {
		return claim
	}
	return detected.String()
}

// textType returns the type of a text file for which a text type was claimed.
func textType(detected *mimetype.MIME, claim, charset string) string {
	actual, params, _ := mime.ParseMediaType(detected.String())
	if isMarkup(actual) && safeInline(claim) {
		return detected.String()
	}
	if claim == plainType { // browsers display it, and need its encoding
		charset = cmp.Or(charset, params["charset"], "utf-8")
	}
	if charset == "" {
		return claim
	}
	return mime.FormatMediaType(claim, map[string]string{"charset": charset})
}

// fits reports whether a claimed type can be true of content that was detected so.
func fits(detected *mimetype.MIME, claim string) bool {
	base, known := baseFormat(detected), mimetype.Lookup(claim)
	switch {
	case isTextType(claim):
		return false
	case detected.Is(binaryType):
		return true
	case topLevel(detected.String()) == "image" && topLevel(claim) != "image": // HEIC is built on MP4
		return false
	case known != nil:
		return baseFormat(known).Is(base.String())
	case base.Is(plainType):
		return topLevel(claim) == "application" || topLevel(claim) == "model"
	}
	return slices.ContainsFunc(openContainers, base.Is) && (topLevel(claim) == topLevel(base.String()) || topLevel(claim) == "model")
}

// baseFormat returns the most general format of a type, such as ZIP for a Word document.
func baseFormat(m *mimetype.MIME) *mimetype.MIME {
	for m.Parent() != nil && m.Parent().Parent() != nil {
		m = m.Parent()
	}
	return m
}

// isText reports whether content is text, even if it happens to start like a binary format.
func isText(begin []byte, detected *mimetype.MIME) bool {
	control := func(b byte) bool { return b < ' ' && !strings.ContainsRune("\t\n\f\r\x1b", rune(b)) }
	return baseFormat(detected).Is(plainType) || !slices.ContainsFunc(begin, control)
}

func isTextType(kind string) bool {
	known := mimetype.Lookup(kind)
	return topLevel(kind) == "text" || isMarkup(kind) || strings.HasSuffix(kind, "+json") || known != nil && baseFormat(known).Is(plainType)
}

// isMarkup reports whether browsers treat a type as a document that can run scripts.
func isMarkup(kind string) bool {
	return kind == "text/html" || strings.HasSuffix(kind, "/xml") || strings.HasSuffix(kind, "+xml")
}

func topLevel(kind string) string {
	top, _, _ := strings.Cut(kind, "/")
	return top
}

// safeInline reports whether a media type cannot run scripts, and so may be served inline.
func safeInline(kind string) bool {
	kind, _, _ = mime.ParseMediaType(kind)
	group, what, _ := strings.Cut(kind, "/")
	switch group {
	case "image", "audio", "video":
		return !strings.Contains(what, "xml") && !strings.Contains(what, "svg") && !strings.Contains(what, "html")
	}
	return kind == plainType
}

// servedType returns the Content-Type of a download. A page can load scripts, styles
// and WebAssembly despite Content-Disposition, so those lose their type.
func servedType(kind string) string {
	base, _, _ := mime.ParseMediaType(kind)
	for _, code := range []string{"javascript", "ecmascript", "jscript", "livescript", "text/css", "/wasm"} {
		if strings.Contains(base, code) {
			return binaryType
		}
	}
	return kind
}
