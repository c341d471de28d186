// Package record defines the messages in which an app's knowledge bases are stored. Package knowledge
// writes them, and a restore also reads them from a backup.
package record

import (
	"encoding/json"
	"strings"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/wire"
)

// format is the version of the records.
const format = 1

// The kinds of records.
const (
	KindBase    = "base"    // a knowledge base exists, even without documents
	KindText    = "text"    // the body is a part of a document's text
	KindVectors = "vectors" // the body has embeddings of a document's passages
	KindModel   = "model"   // the app's embedding model; the last one counts
	KindRemoved = "removed" // Base is the hash of a name that was removed; earlier releases ignore it
)

// Record is the content of a message: this header as a line of JSON, and then the body.
type Record struct {
	Format int    `json:"v"`
	Kind   string `json:"kind"`
	Base   string `json:"base,omitempty"`
	// Restored is the admin.ArchivedBase.Version of a knowledge base that a restore has added.
	Restored string `json:"restored,omitempty"`

	// The parts of a text share Upload. The part that completes it makes it the document Source.
	Source string `json:"source,omitempty"`
	Upload string `json:"upload,omitempty"`
	Offset int    `json:"offset,omitzero"`
	Size   int    `json:"size,omitzero"`

	// Document is the seq of the part that completed the document.
	Document   uint64                `json:"document,omitzero"`
	ModelID    uint64                `json:"model_id,omitzero"`
	Dimensions int                   `json:"dimensions,omitzero"`
	Model      *admin.EmbeddingModel `json:"model,omitempty"`

	Body string `json:"-"`
}

// Encode returns the content of the record's message.
func (r Record) Encode() string {
	r.Format = format
	header, _ := json.Marshal(r) // only strings and numbers
	return string(header) + "\n" + r.Body
}

// Decode parses the content of the message at seq.
func Decode(seq uint64, content string) (r Record, err error) {
	header, body, _ := strings.Cut(content, "\n")
	err = json.Unmarshal([]byte(header), &r)
	switch {
	case r.Format > format:
		return r, wire.Errorf(wire.CodeNewerFormat, "a knowledge base has a record of format %d, "+
			"but this release supports up to %d: upgrade this node", r.Format, format)
	case err != nil:
		return r, wire.Errorf(wire.CodeInternal, "invalid record of a knowledge base at seq %d: %v", seq, err)
	}
	r.Body = body
	return r, nil
}
