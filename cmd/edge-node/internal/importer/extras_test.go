package importer

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

func TestRichMessagesSurviveExportAndImport(t *testing.T) {
	at := time.UnixMilli(1700000000000)
	detail := client.Detail{
		Metadata: json.RawMessage(`{"ID":12345678901234567890,"a":"<b>"}`), Forward: &client.Forward{Room: "other", Seq: 7, User: "bob", Time: at.Add(-time.Hour)},
		Attachments: []client.File{{ID: strings.Repeat("a", 64), Name: "a.png", Size: 3, Type: "image/png", Width: 2, Height: 1}},
	}
	message := client.Event{Seq: 3, Kind: client.KindMessage, Detail: &detail}
	var exported strings.Builder
	for _, e := range []client.Event{
		{Seq: 1, Kind: client.KindJoin}, {Seq: 2, Kind: client.KindDescribe, Content: `{"nickname":"A"}`, Detail: &client.Detail{Subject: "ann"}}, message, message,
	} {
		e.Room, e.User, e.Time, e.ID = "r", "ann", at, e.Kind.String()
		if err := cli.RoomWriter(&exported, "")(e); err != nil {
			t.Fatal(err)
		}
	}
	var cluster fakeCluster
	if _, result := cluster.importText(t, exported.String()); result.Events != 3 || result.Present != 1 {
		t.Fatalf("imported %+v", result)
	}
	detail.Sent, detail.Forward.Room, detail.Forward.Seq = at, "", 0
	if got := cluster.stored[2].Detail; !reflect.DeepEqual(got, &detail) {
		t.Errorf("got %+v, want %+v", got, detail)
	}
	if got := cluster.stored[1]; got.Kind != client.KindDescribe || got.Content != `{"nickname":"A"}` || got.Detail.Subject != "ann" {
		t.Errorf("the member's metadata became %+v", got)
	}
}

func TestInvalidExtrasAreReported(t *testing.T) {
	for text, want := range map[string]string{
		file(`"text":"","detail":{"metadata":[1]}`):                 `"detail.metadata" is [1]: must be an object`,
		file(`"detail":{"attachments":["a.png"]}`):                  "must be an array of objects",
		file(`"detail":{"attachments":[{"name":"a.png"}]}`):         "attachment 1 has an invalid file_id",
		file(`"text":"","detail":{"forward":{"room":"r","seq":1}}`): `"detail.forward.user" is missing`,
		file(`"kind":"describe","text":"{}"`):                       "detail.subject is missing",
		file(`"seq":1,"user":"ann","text":"a","detail":{"forward":{"user":"bob"}}`, `"kind":"edit","text":"b","detail":{"target_seq":1}`): "a forwarded message cannot be edited",
	} {
		if _, err := Validate(t.Context(), open(t, text), testOptions); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", text, err, want)
		}
	}
}
