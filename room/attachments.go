package room

import (
	"encoding/json"
	"strings"
)

// Limits of a message's attachments.
const (
	MaxAttachments = 10
	// AttachmentsBytes limits the size of the JSON in Detail.Attachments.
	AttachmentsBytes = 8 << 10
	// MessageBytes limits a message's content, metadata and attachments together.
	MessageBytes = ContentBytes + MetadataBytes
)

// Attachment is one element of Detail.Attachments, and the content of a message of the type file.
type Attachment struct {
	ID     string `json:"file_id"` // the SHA-256 of the file, in hex
	Name   string `json:"name"`
	Size   int64  `json:"size"`
	Type   string `json:"mime"`
	Width  int    `json:"w,omitempty"`
	Height int    `json:"h,omitempty"`
}

// ParseAttachments parses Detail.Attachments. The error is a *Refusal.
func ParseAttachments(text string) ([]Attachment, error) {
	all, r := parseAttachments(text)
	if r != nil {
		return nil, r
	}
	return all, nil
}

func parseAttachments(text string) (all []Attachment, r *Refusal) {
	switch {
	case text == "":
		return nil, nil
	case len(text) > AttachmentsBytes:
		return nil, refuse(CodeTooLarge, "the list of attachments has %d bytes, the limit is %d", len(text), AttachmentsBytes)
	case json.Unmarshal([]byte(text), &all) != nil || len(all) == 0:
		return nil, refuse(CodeBadRequest, "attachments must be a JSON array of one or more objects with file_id, name, size and mime")
	case len(all) > MaxAttachments:
		return nil, refuse(CodeTooMany, "the message has %d attachments, the limit is %d", len(all), MaxAttachments)
	}
	for i, a := range all {
		if len(a.ID) != 64 || strings.Trim(a.ID, "0123456789abcdef") != "" {
			return nil, refuse(CodeBadRequest, "attachment %d has an invalid file_id: must be the 64 hex digits that the upload returned", i+1)
		}
	}
	return all, nil
}
