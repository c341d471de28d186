package privacy_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/seal"
	"github.com/starling-im/starling/wire"
)

func TestActiveKeyRequiresEncryption(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const secret = "Wd3hY7pN5cXr"
		w := simcluster.NewSealed(t, seal.NewKey("demo", time.Now().Add(time.Minute)))
		defer w.StopAll()
		expectSealed := func(when, name string, want bool) {
			t.Helper()
			if app, _ := w.First().Directory().App(name); app.Sealed != want {
				t.Errorf("%s, app %s requires encryption: %v", when, name, app.Sealed)
			}
		}
		time.Sleep(15 * time.Second)
		expectSealed("before the key is active", "demo", false)
		time.Sleep(time.Minute)
		expectSealed("with an active key", "demo", true)
		expectSealed("without a key", "other", false)

		w.Stop("iad-1")
		delete(w.ContentKeys, "iad-1")
		w.Start("iad-1")
		alice := w.Dial("alice", 1)
		defer alice.Close()
		_, err := alice.Publish(t.Context(), client.Message{Room: "ward", Content: secret})
		if where := w.Found(secret); wire.Code(err) != wire.CodeKeyMissing || len(where) > 0 {
			t.Errorf("a node without the key answers %v, and the text is in %q", err, where)
		}

		_, err = w.First().Operate(t.Context(), "apps.set", "1", "demo", "sealed=no")
		ok(t, err)
		time.Sleep(15 * time.Second)
		expectSealed("after an operator has turned it off", "demo", false)
		simcluster.Say(t, alice, client.Message{Room: "ward", Content: "plain"})
	})
}

func TestUnsealedBeforeTheFirstKey(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewSealed(t, seal.NewKey("demo", time.Now().Add(time.Minute)))
		defer w.StopAll()
		time.Sleep(15 * time.Second)
		_, err := w.First().Operate(t.Context(), "apps.set", "1", "demo", "sealed=no")
		ok(t, err)
		time.Sleep(90 * time.Second) // until the key is active
		if app, _ := w.First().Directory().App("demo"); app.Sealed || !app.Unsealed {
			t.Errorf("after sealed=no, Sealed is %v and Unsealed is %v", app.Sealed, app.Unsealed)
		}
		_, err = w.First().Operate(t.Context(), "apps.set", "2", "demo", "sealed=yes")
		ok(t, err)
		if app, _ := w.First().Directory().App("demo"); !app.Sealed || app.Unsealed {
			t.Errorf("after sealed=yes, Sealed is %v and Unsealed is %v", app.Sealed, app.Unsealed)
		}
	})
}

func TestKeyDoesNotSealBelowLevel8(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra")
		defer w.StopAll()
		w.MaxFeatureLevel = int(directory.LevelRelease07)
		w.ContentKeys = map[string]string{"fra-1": w.Path("fra-1.keys")}
		w.Give(seal.NewKey("demo", time.Now()))
		w.StartAll()
		time.Sleep(time.Minute)
		if app, exists := w.First().Directory().App("demo"); !exists || app.Sealed {
			t.Errorf("at level 7, the app exists: %v, and requires encryption: %v", exists, app.Sealed)
		}
	})
}
