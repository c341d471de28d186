package messaging_test

import (
	"strings"
	"testing"

	apiv1 "github.com/starling-im/starling/api/v1"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

func TestSearchExplainsItself(t *testing.T) {
	simcluster.AtOneNode(t, func(t *testing.T, w *simcluster.World, alice, bob *client.Client) {
		_, err := bob.Create(t.Context(), "secret", client.AccessGroup)
		ok(t, err)
		sayInTurn(t, alice, "lobby", "rm -rf", "#irc", "hi")
		sayInTurn(t, bob, "lobby", "rm it")
		b := w.Backend(w.Key, simcluster.Server, 0)
		search := apiv1.NewSearchServiceClient(b.HTTP, b.URL)
		for query, want := range map[string]string{ // simulated time starts on 2000-01-01
			"rm -rf -has:file":                   "rm it, not rf, not has:file",
			"from:me in:#lobby":                  "rm -rf",
			"from:@bob":                          "rm it",
			"in:#irc":                            "hi",
			"absent from:bob in:lobby":           "",
			"rm from:Bob mentions:eve":           "from:Bob unknown_user, mentions:eve unknown_user",
			"it in:lobby in:lobyy in:secret":     "rm it, in:lobyy unknown_room, in:secret unknown_room",
			"in:lobby is:dm":                     "in:lobby contradiction",
			"from:@alice -from:me":               "not from:me, from:@alice contradiction",
			"after:1999-01-01 before:1999-01-02": "after:1999-01-01 contradiction, before:1999-01-02 contradiction",
			"in:lobby after:2000-01-01":          "after:2000-01-01 contradiction",
		} {
			page, err := search.SearchMessages(t.Context(), &apiv1.SearchMessagesRequest{Query: query, ActAs: "alice"})
			ok(t, err)
			var got []string
			for _, hit := range page.Hits {
				got = append(got, hit.Message.Content)
			}
			for _, text := range page.Excluded {
				got = append(got, "not "+text)
			}
			for _, warning := range page.Warnings {
				got = append(got, warning.Filter+" "+warning.Code)
			}
			if strings.Join(got, ", ") != want {
				t.Errorf("%s gives %q, want %s", query, got, want)
			}
		}
	})
}
