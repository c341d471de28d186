package api

import (
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
)

// One client's odd metadata must not break a page for the backend.
func TestAllStoredMetadataCanBeReturned(t *testing.T) {
	for stored, want := range map[string]string{
		` {"b": 1, "a": [true, null, "<"]}`: `{"a":[true,null,"<"],"b":1}`,
		`{"a":1,"a":2}`:                     `{"a":2}`,
		`{"a":[1e999],"b":1}`:               `{"a":[null],"b":1}`,
		`{"a":"\ud800"}`:                    "{\"a\":\"\ufffd\"}",
	} {
		metadata := metadataOf(stored)
		if _, err := protojson.Marshal(metadata); err != nil || encodeMetadata(metadata) != want {
			t.Errorf("%s: got %s, %v; want %s", stored, encodeMetadata(metadata), err, want)
		}
	}
}
