package knowledge

import (
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/feature/knowledge/textindex"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// recordFormat is the version of the records.
const recordFormat = 1

// The kinds of records.
const (
	kindBase    = "base"    // a knowledge base exists, even without documents
	kindText    = "text"    // the body is a part of a document's text
	kindVectors = "vectors" // the body has embeddings of a document's passages
	kindModel   = "model"   // the app's embedding model; the last one counts
	kindRemoved = "removed" // Base is the hash of a name that was removed; earlier releases ignore it
)

// maxBodyBytes leaves room in a message for a header whose names are all escapes.
const maxBodyBytes = room.ContentBytes - 4<<10

// record is the content of a message: this header as a line of JSON, and then the body.
type record struct {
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

	body string
}

func (r record) encode() string {
	r.Format = recordFormat
	header, _ := json.Marshal(r) // only strings and numbers
	return string(header) + "\n" + r.body
}

func decodeRecord(e *wire.Event) (r record, err error) {
	header, body, _ := strings.Cut(e.Content, "\n")
	err = json.Unmarshal([]byte(header), &r)
	switch {
	case r.Format > recordFormat:
		return r, wire.Errorf(wire.CodeNewerFormat, "a knowledge base has a record of format %d, but this release supports up to %d: upgrade this node", r.Format, recordFormat)
	case err != nil:
		return r, wire.Errorf(wire.CodeInternal, "invalid record of a knowledge base at seq %d: %v", e.Seq, err)
	}
	r.body = body
	return r, nil
}

// textRecords divides a piece of a text into records.
func textRecords(base, source, text string, piece admin.KnowledgePiece) (records []record) {
	for offset := piece.Offset; text != ""; {
		n := min(len(text), maxBodyBytes)
		for n < len(text) && !utf8.RuneStart(text[n]) {
			n--
		}
		records = append(records, record{Kind: kindText, Base: base, Source: source, Upload: piece.Upload, Offset: offset, Size: piece.Size, body: text[:n]})
		offset, text = offset+n, text[n:]
	}
	return records
}

// embedding is the vector of the passage whose text has a hash. Naming passages by
// their text keeps vectors valid if a later release divides documents differently.
type embedding struct {
	hash   uint64
	vector textindex.Vector
}

const hashBytes = 8

// vectorRecords encodes embeddings of equal dimensions: each as its hash and its vector, all in base64.
func vectorRecords(document, model uint64, embeddings []embedding) (records []record) {
	dimensions := len(embeddings[0].vector)
	for group := range slices.Chunk(embeddings, maxBodyBytes/4*3/(hashBytes+dimensions)) {
		var data []byte
		for _, e := range group {
			data = append(binary.BigEndian.AppendUint64(data, e.hash), e.vector...)
		}
		records = append(records, record{Kind: kindVectors, Document: document, ModelID: model, Dimensions: dimensions, body: base64.StdEncoding.EncodeToString(data)})
	}
	return records
}

func (r record) embeddings() (embeddings []embedding) {
	data, _ := base64.StdEncoding.DecodeString(r.body) // what is missing is embedded again
	for size := hashBytes + r.Dimensions; r.Dimensions > 0 && len(data) >= size; data = data[size:] {
		embeddings = append(embeddings, embedding{binary.BigEndian.Uint64(data), data[hashBytes:size]})
	}
	return embeddings
}
