package faults_test

import (
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

func disconnectMallory(w *simcluster.ClockWorld) {
	w.T.Helper()
	call := admin.DisconnectUser.Query(admin.ConnectionsArgs{User: "mallory"})
	_, err := w.First().Asked(w.T.Context(), simcluster.PushBackend, call)
	ok(w.T, err)
}

func expectToken(w *simcluster.ClockWorld, name, token string, valid bool) {
	w.T.Helper()
	if err := w.SignIn(token).GetError(); (err == nil) != valid {
		w.T.Errorf("%s gets the error %v, want valid = %t", name, err, valid)
	}
}

func TestClockAheadLocksNobodyOut(t *testing.T) {
	simcluster.WithClocks(t, func(w *simcluster.ClockWorld) {
		old := simcluster.TokenFor(w.T, w.Key, 30*time.Minute)
		for _, p := range w.Peers[1:] {
			w.Kill(p.ID, 0)
		}
		w.SetClock(w.Box, 183*simcluster.OneDay)
		time.Sleep(2 * time.Second)
		disconnectMallory(w)
		w.SetClock(w.Box, 0)
		for _, p := range w.Peers[1:] {
			w.Start(p.ID)
		}
		time.Sleep(simcluster.AfterScan)
		w.ExpectConfirmed(true)
		expectToken(w, "the revoked token", old, false)
		fresh := simcluster.TokenFor(w.T, w.Key, 30*time.Minute)
		expectToken(w, "a new token", fresh, true)
		disconnectMallory(w)
		expectToken(w, "the new token, after a second revocation", fresh, false)
	}, "single", "three")
}

// The node cannot tell the downtime from a jump, but this time its clock is right.
func TestClockAfterDaysOffRevokesRecentTokens(t *testing.T) {
	simcluster.WithClocks(t, func(w *simcluster.ClockWorld) {
		w.StopAll()
		time.Sleep(3 * simcluster.OneDay)
		w.StartEach()
		w.ExpectConfirmed(false)
		token := simcluster.TokenFor(w.T, w.Key, 30*time.Minute)
		expectToken(w, "the token", token, true)
		disconnectMallory(w)
		expectToken(w, "the revoked token", token, false)
		w.Reboot(0)
		expectToken(w, "the revoked token, after a restart", token, false)
		fresh := simcluster.TokenFor(w.T, w.Key, 30*time.Minute)
		expectToken(w, "a new token", fresh, true)

		w.First().Clock().ConfirmSystem()
		time.Sleep(simcluster.AfterScan)
		w.Reboot(0)
		w.ExpectConfirmed(true)
		expectToken(w, "the revoked token, once the time is confirmed", token, false)
		expectToken(w, "the new token, once the time is confirmed", fresh, true)
	}, "single")
}
