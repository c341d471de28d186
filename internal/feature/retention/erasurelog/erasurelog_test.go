package erasurelog

import (
	"testing"

	"github.com/starling-im/starling/room"
)

func TestRecordsKeepTheirTime(t *testing.T) {
	const now = 900
	for _, want := range []Record{{Untracked, "a/b", now, 0}, {Begun, "a/b", 5, 0}, {Restored, "a/b", 5, 0}, {Finished, "a/b", 5, 7}} {
		c := want.Command("demo", "x/y")
		e := &room.Event{TS: now, Kind: c.Kind, Type: c.Type, ClientMsgID: c.ClientMsgID, Detail: c.Detail}
		if got, ok := Parse(e); !ok || got != want {
			t.Errorf("Parse = %+v, %t; want %+v", got, ok, want)
		}
		earlierRelease := room.Erased{}
		if earlierRelease.Note(e); (len(earlierRelease) > 0) != (want.Kind == Begun || want.Kind == Untracked) {
			t.Errorf("an earlier release reads %+v as %v", want, earlierRelease)
		}
	}
}

func TestUnknownRecordsEraseNobody(t *testing.T) {
	for _, id := range []string{"", "restored/5", "restored/0:0/x", "restored/soon/x", "/5:0/x", "newer/5:0/x"} {
		if r, ok := Parse(&room.Event{Kind: room.Message, ClientMsgID: id, Detail: &room.Detail{Subject: "bob"}}); ok {
			t.Errorf("%q gives %+v", id, r)
		}
	}
}
