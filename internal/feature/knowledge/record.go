package knowledge

import (
	"encoding/base64"
	"encoding/binary"
	"slices"
	"unicode/utf8"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/feature/knowledge/record"
	"github.com/starling-im/starling/internal/feature/knowledge/textindex"
	"github.com/starling-im/starling/room"
)

// maxBodyBytes leaves room in a message for a header whose names are all escapes.
const maxBodyBytes = room.ContentBytes - 4<<10

// textRecords divides a piece of a text into records.
func textRecords(base, source, text string, piece admin.KnowledgePiece) (records []record.Record) {
	for offset := piece.Offset; text != ""; {
		n := min(len(text), maxBodyBytes)
		for n < len(text) && !utf8.RuneStart(text[n]) {
			n--
		}
		records = append(records, record.Record{
			Kind: record.KindText, Base: base, Source: source,
			Upload: piece.Upload, Offset: offset, Size: piece.Size, Body: text[:n],
		})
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
func vectorRecords(document, model uint64, embeddings []embedding) (records []record.Record) {
	dimensions := len(embeddings[0].vector)
	for group := range slices.Chunk(embeddings, maxBodyBytes/4*3/(hashBytes+dimensions)) {
		var data []byte
		for _, e := range group {
			data = append(binary.BigEndian.AppendUint64(data, e.hash), e.vector...)
		}
		records = append(records, record.Record{
			Kind: record.KindVectors, Document: document, ModelID: model, Dimensions: dimensions,
			Body: base64.StdEncoding.EncodeToString(data),
		})
	}
	return records
}

func embeddingsOf(r record.Record) (embeddings []embedding) {
	data, _ := base64.StdEncoding.DecodeString(r.Body) // what is missing is embedded again
	for size := hashBytes + r.Dimensions; r.Dimensions > 0 && len(data) >= size; data = data[size:] {
		embeddings = append(embeddings, embedding{binary.BigEndian.Uint64(data), data[hashBytes:size]})
	}
	return embeddings
}
