package bots_test

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/starling-im/starling/api/admin"
	apiv1 "github.com/starling-im/starling/api/v1"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// deployReceiver deploys source as the function f, for the rooms with a prefix.
func deployReceiver(w *simcluster.FunctionWorld, source, prefix string) {
	w.T.Helper()
	w.DeploySpec("demo", "f", admin.FunctionSpec{Source: []byte(source), Rooms: []string{prefix}})
}

func TestFunctionRollbackWidensOnlyOnRequest(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewFunctionWorld(t, "fra")
		defer w.Close()
		source := fixedModule(admin.ExportOnCall, "", 0)
		w.DeploySpec("demo", "f", admin.FunctionSpec{Source: source, Hosts: []string{"old.test"}})
		w.DeploySpec("demo", "f", admin.FunctionSpec{Source: source, Rooms: []string{"team/"}})

		back := admin.RollbackFunctionArgs{App: "demo", Name: "f"}
		_, err := admin.RollbackFunction.Call(t.Context(), w.Operator(), back)
		expectFunctionError(t, err, wire.CodeConflict, "version 1 may call old.test, run in all rooms")
		b := w.Backend(w.Key, simcluster.Server, 0)
		defer b.HTTP.CloseIdleConnections()
		functions := apiv1.NewFunctionServiceClient(b.HTTP, b.URL)
		_, err = functions.RollbackFunction(t.Context(), &apiv1.RollbackFunctionRequest{Name: "f"})
		if err == nil || !strings.Contains(err.Error(), "--widen") {
			t.Errorf("through the API: got %v, want a refusal", err)
		}

		back.Widen = true
		f, err := admin.RollbackFunction.Call(t.Context(), w.Operator(), back)
		if err != nil || f.Version != 1 || !slices.Equal(f.Hosts, []string{"old.test"}) {
			t.Errorf("with Widen: %+v, %v", f, err)
		}
		back.Version, back.Widen = 2, false
		_, err = admin.RollbackFunction.Call(t.Context(), w.Operator(), back)
		ok(t, err)
	})
}

func TestFunctionThatReceivesRequestsNamesItsRooms(t *testing.T) {
	t.Parallel()
	for _, level := range []directory.Level{directory.LevelRelease07, directory.LevelRelease08} {
		synctest.Test(t, func(t *testing.T) {
			w := simcluster.PrepareFunctionWorld(t, "fra")
			w.MaxFeatureLevel = int(level)
			w.StartAll()
			defer w.Close()
			deploy := func(rooms ...string) error {
				spec := admin.FunctionSpec{Source: []byte(receivingFunction), Rooms: rooms}
				_, err := admin.Deploy(t.Context(), w.Operator(), admin.DeployFunctionArgs{App: "demo", Name: "f", Spec: spec})
				return err
			}
			deployReceiver(w, receivingFunction, "ci/")
			expectFunctionError(t, deploy(), wire.CodeBadRequest, "--room-prefix")
			w.Post(w.User("alice", 0), client.Message{Room: "lobby", Content: "hello"})
			expectResponse(w, 0, "f/lobby", "", "404")
			if level < directory.LevelRelease08 { // an older node would take it for a prefix
				expectFunctionError(t, deploy(admin.AllFunctionRooms), wire.CodeUnavailable, "feature level 8")
				return
			}
			deployReceiver(w, receivingFunction, admin.AllFunctionRooms)
			expectResponse(w, 0, "f/lobby", "", "200 n=1")
		})
	}
}
