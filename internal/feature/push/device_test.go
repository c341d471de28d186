package push

import (
	"bytes"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/room"
)

func TestRecordsAreBoundToKeyUserAndName(t *testing.T) {
	key, otherKey := deviceKey(bytes.Repeat([]byte{1}, 32)), deviceKey(bytes.Repeat([]byte{2}, 32))
	phone := device{Device: provider.Device{Provider: provider.FCM, Address: "the-token"}, name: "phone", version: 7}
	value, err := key.encode("bob", phone)
	if err != nil || strings.Contains(value, phone.Address) {
		t.Fatalf("the record is %q, %v", value, err)
	}
	decode := func(k deviceKey, user, name, value string) []device {
		return usable(k.decode(user, []room.Event{{Seq: 7, Content: value, Detail: &room.Detail{Subject: name}}}))
	}
	if got := decode(key, "bob", "phone", value); len(got) != 1 || got[0] != phone {
		t.Errorf("decoded %+v", got)
	}
	for what, got := range map[string][]device{
		"another key":    decode(otherKey, "bob", "phone", value),
		"another user":   decode(key, "alice", "phone", value),
		"another name":   decode(key, "bob", "tablet", value),
		"a newer format": decode(key, "bob", "phone", "2"+value[1:]),
		"a short value":  decode(key, "bob", "phone", value[:6]),
	} {
		if len(got) > 0 {
			t.Errorf("%s gives %+v", what, got)
		}
	}
	if tag := key.tag("bob", "team"); tag == key.tag("alice", "team") || tag == otherKey.tag("bob", "team") {
		t.Error("tags link users or apps")
	}
}

func TestAnAddressIsUsedOnce(t *testing.T) {
	const url = "https://push.test/1"
	got := usable([]device{
		{Device: provider.Device{Provider: provider.WebPush, Address: url}, name: "old", version: 1},
		{Device: provider.Device{Provider: provider.UnifiedPush, Address: url}, name: "new", version: 3},
		{Device: provider.Device{Provider: provider.Other, Address: url}, name: "backend", version: 2},
	})
	if len(got) != 2 || got[0].name != "new" || got[1].name != "backend" {
		t.Errorf("usable devices: %+v", got)
	}
}

func TestGoneBrowserYieldsAndExpires(t *testing.T) {
	now := time.Now()
	gone := device{Device: provider.Device{Registered: now, Gone: now}, name: "gone"}
	devices := []device{gone}
	for i := range room.MaxDevices {
		older := provider.Device{Provider: provider.FCM, Address: strconv.Itoa(i), Registered: now.Add(-time.Hour)}
		devices = append(devices, device{Device: older, name: older.Address})
	}
	if got := displaced(devices[:room.MaxDevices], devices[room.MaxDevices]); len(got) != 1 || got[0] != gone {
		t.Errorf("at the limit, a new device displaces %+v", got)
	}
	if gone.expired(now.Add(goneLife)) || !gone.expired(now.Add(goneLife+time.Second)) {
		t.Errorf("a gone browser does not expire after %v", goneLife)
	}
	if devices[1].expired(now.Add(2 * goneLife)) {
		t.Error("a device that is not gone has expired")
	}
}
