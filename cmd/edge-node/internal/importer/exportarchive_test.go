package importer

import (
	"fmt"
	"strings"
	"testing"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/room"
)

func TestImportsKeepChannelsArchived(t *testing.T) {
	export := func(archivedAt int, posts ...string) string {
		const channel = `{"type":"channel","channel":{"team":"t","name":"c","type":"P","deleted_at":%d}}`
		return strings.Replace(bulkOf(posts...), "\n", "\n"+fmt.Sprintf(channel, archivedAt)+"\n", 1)
	}
	r := newTrialRoom(t, export(1, "1 a"))
	if last := r.events[len(r.events)-1]; last.Detail.Key != room.SettingArchived || last.Content != room.ArchivedValue {
		t.Fatalf("the first import ends with %+v", last)
	}
	r.want(export(1, "1 a"), "")
	r.want(export(1, "1 a", "2 b"), "message b")
	r.want(export(0, "1 a", "2 b"), "set matt")
	r.want(export(1, "1 a", "2 b"), "set true")

	r.local(client.KindSet, "ann", "", client.Detail{Key: room.SettingArchived})
	r.want(export(1, "1 a", "2 b"), "")
}
