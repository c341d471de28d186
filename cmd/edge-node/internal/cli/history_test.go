package cli

import (
	"reflect"
	"testing"

	"github.com/starling-im/starling/client"
)

func TestExportHasOneJoinPerUser(t *testing.T) {
	join := func(user string) client.Event { return client.Event{Seq: 2, Kind: client.KindJoin, User: user} }
	merged := join("ann")
	merged.Detail = &client.Detail{Users: []string{"ann", "bob"}}
	var got []client.Event
	err := writeSplit(merged, func(e client.Event) error {
		got = append(got, e)
		return nil
	})
	if err != nil || !reflect.DeepEqual(got, []client.Event{join("ann"), join("bob")}) {
		t.Errorf("got %+v, %v", got, err)
	}
}
