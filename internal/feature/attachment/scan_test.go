package attachment

import (
	"strings"
	"testing"

	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/room"
)

func TestScanSkipsOnlyPlainText(t *testing.T) {
	file := numberedID(0)
	for name, e := range map[string]*room.Event{
		"text":       {Seq: 255, Content: "hello"}, // the encoding of this seq has room.SealedMark
		"quote":      {Content: "file_id=" + file},
		"attachment": attaching(1, file),
		"upper case": {Content: "hello", Detail: &room.Detail{Attachments: `[{"FILE_ID":"` + file + `"}]`}},
		"metadata":   {Content: "hello", Detail: &room.Detail{Metadata: `{"file_id":"` + file + `"}`}},
		"encrypted":  {Content: room.Marked(room.SealedMark, strings.Repeat("p", room.PrintBytes), "x")},
	} {
		if got := isPlainText(replica.EncodeEvent(e)); got != (name == "text") {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
