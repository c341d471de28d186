package tenant

import (
	"testing"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

func TestApplySetting(t *testing.T) {
	got := directory.Settings{Devices: "one", KeepS: 7}
	for _, setting := range []string{"edit=60", "recall=0", "keep_messages=5", "guests=yes", "devices=any", "origins=https://a.example", "file_size=9", "user_storage_percent=0"} {
		if err := applySetting(&got, setting); err != nil {
			t.Fatalf("%s: %v", setting, err)
		}
	}
	want := directory.Settings{
		EditS: 60, RecallS: cluster.NoTimeLimit, KeepS: 7, KeepMessages: 5, Guests: true, Origins: "https://a.example", Quota: directory.Quota{FileSize: 9},
	}
	if got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	for _, setting := range []string{"edit=-1", "edit=4294967296", "keep", "guests=true", "sends=9007199254740992", "color=red", "user_storage_percent=9", "guest_connections_percent=101"} {
		if err := applySetting(&got, setting); wire.Code(err) != wire.CodeBadRequest || got != want {
			t.Errorf("%s: got %v and %+v, want bad_request and no change", setting, err, got)
		}
	}
}

func TestOnlyOperatorsSetQuotasAndEncryption(t *testing.T) {
	for _, name := range []string{"sealed", relay.QuotaConnections, relay.QuotaSends, relay.QuotaEgress, relay.QuotaStored, relay.QuotaFiles, relay.QuotaFileSize} {
		if !operatorOnly(name + "=1") {
			t.Errorf("an app's server may set %s", name)
		}
	}
	if operatorOnly("guests=yes") {
		t.Error("an app's server may not allow guests")
	}
}
