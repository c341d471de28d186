package client

import (
	"encoding/json"
	"strings"
)

// Files returns all files of a message: the file that its content describes if its type is
// TypeFile, followed by its attachments.
func (e Event) Files() (files []File) {
	var f File
	if e.Type == TypeFile && json.Unmarshal([]byte(e.Content), &f) == nil {
		files = append(files, f)
	}
	if e.Detail != nil {
		files = append(files, e.Detail.Attachments...)
	}
	return files
}

func encodeAttachments(files []File) string {
	if len(files) == 0 {
		return ""
	}
	var text strings.Builder
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false) // escapes would count toward the size limit
	_ = encoder.Encode(files)    // strings and numbers cannot fail
	return strings.TrimSuffix(text.String(), "\n")
}

func decodeAttachments(text string) (files []File) {
	if text != "" {
		_ = json.Unmarshal([]byte(text), &files) // the sender's node has validated it
	}
	return files
}
