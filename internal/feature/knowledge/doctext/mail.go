package doctext

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"mime"
	"mime/multipart"
	"mime/quotedprintable"
	"net/mail"
	"strings"

	"golang.org/x/text/encoding/htmlindex"
)

// IsMail reports whether a file name is that of a saved mail.
func IsMail(name string) bool { return extensionOf(name) == ".eml" }

// mailText returns the main headers of a mail, its text, and the names of its attachments.
func mailText(data []byte) (string, error) {
	if !bytes.Contains(data, []byte("\n")) {
		data = bytes.ReplaceAll(data, []byte("\r"), []byte("\n"))
	}
	text, err := messageText(bytes.NewReader(bytes.TrimPrefix(data, []byte("\uFEFF"))), 0)
	return strings.ReplaceAll(text, "\r\n", "\n"), err
}

func messageText(r io.Reader, depth int) (string, error) {
	m, err := mail.ReadMessage(r)
	if err != nil {
		return "", err
	}
	var headers strings.Builder
	for _, name := range []string{"From", "Reply-To", "To", "Cc", "Date", "Subject"} {
		if value := m.Header.Get(name); value != "" {
			fmt.Fprintf(&headers, "%s: %s\n", name, headerText(value))
		}
	}
	if headers.Len() == 0 {
		return "", errors.New("the mail has no headers")
	}
	body, err := partText(m.Header, m.Body, depth)
	return headers.String() + line + body, err
}

func headerText(value string) string {
	decoder := mime.WordDecoder{CharsetReader: func(charset string, r io.Reader) (io.Reader, error) {
		data, err := io.ReadAll(r)
		return strings.NewReader(fromCharset(charset, data)), err
	}}
	decoded, _ := decoder.DecodeHeader(value)
	return fromCharset("", []byte(cmp.Or(decoded, value)))
}

// fromCharset decodes a part of a mail. Programs declare ASCII and UTF-8 by default, so those are checked.
func fromCharset(charset string, data []byte) string {
	if declared, err := htmlindex.Get(charset); err == nil && !strings.EqualFold(charset, "us-ascii") && !strings.EqualFold(charset, "utf-8") {
		data, _ = declared.NewDecoder().Bytes(data) // replaces what is invalid
	}
	text, caveat := toUTF8(data)
	if caveat != "" {
		return fmt.Sprintf("%s (%s)", text, caveat)
	}
	return string(text)
}

func partText(header mail.Header, body io.Reader, depth int) (string, error) {
	switch strings.ToLower(header.Get("Content-Transfer-Encoding")) {
	case "base64":
		body = base64.NewDecoder(base64.StdEncoding, body)
	case "quoted-printable":
		body = quotedprintable.NewReader(body)
	}
	kind, params, _ := mime.ParseMediaType(header.Get("Content-Type"))
	disposition, file, _ := mime.ParseMediaType(header.Get("Content-Disposition"))
	switch {
	case depth > maxNesting:
		return "", errors.New("the mail is nested too deeply")
	case kind == "message/rfc822":
		return messageText(body, depth+1)
	case strings.HasPrefix(kind, "multipart/"):
		return partsText(multipart.NewReader(body, params["boundary"]), kind == "multipart/alternative", depth+1)
	case disposition == "attachment", kind != "" && !strings.HasPrefix(kind, "text/"):
		return fmt.Sprintf("(The mail's attachment %q is not shown.)", headerText(cmp.Or(file["filename"], params["name"], kind))), nil
	}
	data, err := io.ReadAll(body)
	text := fromCharset(params["charset"], data)
	if err == nil && kind == "text/html" {
		return htmlText(text)
	}
	return text, err
}

// partsText joins the parts. Of the first two alternatives it takes the longer, since the plain one is often a stub.
func partsText(parts *multipart.Reader, alternatives bool, depth int) (string, error) {
	var texts []string
	for {
		part, err := parts.NextRawPart()
		if err == io.EOF {
			break
		} else if err != nil {
			return "", err
		}
		text, err := partText(mail.Header(part.Header), part, depth)
		if err != nil {
			return "", err
		}
		texts = append(texts, text)
	}
	if alternatives && len(texts) > 1 {
		if len(texts[0]) >= len(texts[1]) {
			texts[1] = texts[0]
		}
		texts = texts[1:]
	}
	return strings.Join(texts, paragraph), nil
}
