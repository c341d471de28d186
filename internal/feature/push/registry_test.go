package push

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/hook"
	"github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// The endpoints are IP addresses, so their check uses no network.
func TestAPrivateEndpointNeedsHookNetworks(t *testing.T) {
	caller := hook.NewCaller([]netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}, nil, nil, nil)
	s := &Service{cfg: Config{
		CheckAddress: caller.CheckAddress,
		AdmitSend:    func(room.ID, string) (func(error), error) { return func(error) {}, nil },
	}}
	at := func(url string) device {
		return device{Device: provider.Device{Provider: provider.UnifiedPush, Address: url}, name: "phone"}
	}
	for _, url := range []string{"https://127.0.0.2/up", "http://127.0.0.2/up", "https://[::1]/up"} {
		r := registration{app: "demo", user: "bob", device: at(url), exclusive: true}
		_, err := s.store(t.Context(), r) // without a router, it could write nothing
		if wire.Code(err) != wire.CodeBadRequest || !strings.Contains(err.Error(), "hook_networks") {
			t.Errorf("registering %s returns %v", url, err)
		}
	}
	if err := s.checkEndpoint(t.Context(), at("https://127.0.0.1/up")); err != nil {
		t.Errorf("an endpoint within hook_networks is refused: %v", err)
	}
}

func TestAnEqualRegistrationIsRenewedDaily(t *testing.T) {
	old := device{Device: provider.Device{Provider: provider.FCM, Address: "token", Registered: time.Now()}, name: "phone", version: 7}
	for age, want := range map[time.Duration]bool{0: true, 23 * time.Hour: true, 25 * time.Hour: false} {
		d := old
		if d.Registered, d.version = old.Registered.Add(age), 0; d.repeats(old) != want {
			t.Errorf("after %v, repeats returns %v", age, !want)
		}
		if !d.equals(old) {
			t.Errorf("after %v, the registration counts as changed", age)
		}
		if d.Address = "other"; d.equals(old) {
			t.Errorf("after %v, another address counts as unchanged", age)
		}
	}
}

func TestAnUnchangedRegistrationTakesNoRetrySlot(t *testing.T) {
	s := &Service{} // without a local store, it could queue nothing
	if err := s.queueRelease(registration{app: "demo", user: "bob", unchanged: true}, []uint32{2}); err != nil {
		t.Error(err)
	}
}
