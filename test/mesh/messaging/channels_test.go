package messaging_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

func newChannel(name string) client.Message {
	return client.Message{Room: name, Kind: client.KindCreate, Access: client.AccessMembers}
}

func channelSetting(name, key, value string) client.Message {
	return client.Message{Room: name, Kind: client.KindSet, Content: value, Detail: &client.Detail{Key: key}}
}

// expectChannels reads all pages. In want, * marks a joined channel and ? an incomplete list.
func expectChannels(t *testing.T, c *client.Client, query, want string) {
	t.Helper()
	var got []string
	args := admin.ChannelsArgs{Limit: 2}
	args.Query, args.Exact = strings.CutPrefix(query, "=")
	for more := true; more; more = args.Cursor != "" {
		page, err := admin.Channels.Call(t.Context(), c, args)
		ok(t, err)
		for _, channel := range page.Channels {
			got = append(got, channel.Room+map[bool]string{true: "*"}[channel.Joined])
		}
		if args.Cursor = page.Cursor; page.Incomplete && page.Cursor == "" {
			got = append(got, "?")
		}
	}
	if text := strings.Join(got, " "); text != want {
		t.Errorf("%s finds %q with %q, want %q", c.User(), text, query, want)
	}
}

func TestChannelsAreOnlyPublicRooms(t *testing.T) {
	simcluster.WithCopies(t, "fra sin", func(t *testing.T, w *simcluster.World) {
		w.StartAll()
		ann, bob := w.DialForTest("ann", 0), w.DialForTest("bob", 1)
		say := func(all ...client.Message) {
			for _, m := range all {
				simcluster.Say(t, ann, m)
			}
		}
		say(newChannel("general"), newChannel("c1"), channelSetting("c1", "title", "Agenda 设计组"), channelSetting("c1", "topic", "Mondays"),
			client.Message{Room: "gen-secret", Kind: client.KindCreate, Access: client.AccessGroup}, client.Message{Room: "dm/3/ann/bob", Content: "hi"})
		expectChannels(t, bob, "", "c1 general")
		say(newChannel("ops"), newChannel("random"), newChannel("zoo"))
		simcluster.Say(t, bob, client.Message{Room: "ops", Kind: client.KindJoin})
		for query, want := range map[string]string{
			"": "c1 general ops* random zoo", "#GEN": "c1 general", "计 agen": "c1", "secret": "", "=gen": "", "=#General": "general", "=c1": "c1", "=gen-secret": "",
		} {
			expectChannels(t, bob, query, want)
		}
		page, err := admin.Channels.Call(t.Context(), bob, admin.ChannelsArgs{Limit: 1})
		if want := (admin.Channel{Room: "c1", Title: "Agenda 设计组", Topic: "Mondays", Members: 1}); err != nil || page.Channels[0] != want {
			t.Errorf("got %+v, %v, want %+v", page, err, want)
		}
		for _, step := range []struct {
			change client.Message
			want   string
		}{
			{channelSetting("general", "needs.read", "member"), "c1 ops* random zoo"},
			{client.Message{Room: "random", Kind: client.KindDelete}, "c1 ops* zoo"},
			{client.Message{Room: "zoo", Kind: client.KindBan, Detail: &client.Detail{Subject: "bob"}}, "c1 ops*"},
			{channelSetting("c1", "title", "Plans"), "ops* c1"},
			{channelSetting("general", "needs.read", ""), "general ops* c1"},
		} {
			say(step.change)
			time.Sleep(500 * time.Millisecond) // bob reads the copy in his region
			expectChannels(t, bob, "", step.want)
		}
		for _, args := range []admin.ChannelsArgs{{Cursor: "!"}, {Cursor: "YQ"}, {Limit: 101}} {
			if _, err := admin.Channels.Call(t.Context(), bob, args); wire.Code(err) != wire.CodeBadRequest {
				t.Errorf("%+v: %v", args, err)
			}
		}
		simcluster.EraseUser(t, simcluster.Operating{World: w}, "ann") // with the title that she wrote
		expectChannels(t, bob, "plans", "")
		expectChannels(t, bob, "", "c1 general ops*")

		archive := backup.Open(blob.Folder(t.TempDir()), nil)
		saved := w.MustBackUp(archive)
		simcluster.CloseAll(ann, bob)
		w.RepeatSetup()
		expectChannels(t, w.DialForTest("cy", 0), "", "")
		w.MustRestore(archive, saved, backup.RestoreOptions{})
		expectChannels(t, w.DialForTest("cy", 0), "", "c1 general ops zoo")
	})
}

func TestChannelsFollowAMove(t *testing.T) {
	simcluster.Travel(t, func(w *simcluster.Travelling) {
		simcluster.Say(w.T, w.Alice, newChannel("~fra/crew"))
		expectChannels(w.T, w.Alice, "crew", "~fra/crew*")
		w.Moves("~fra/crew", "iad")
		expectChannels(w.T, w.Alice, "crew", "~fra/crew*")
	})
}

func TestChannelsAtASite(t *testing.T) {
	t.Parallel()
	simcluster.RunLimitedSite(t, false, func(t *testing.T, w *simcluster.LimitedWorld) {
		simcluster.Say(t, w.Kai, newChannel("general"))
		simcluster.Say(t, w.Pia, newChannel("plant/deck"))
		expectChannels(t, w.Kai, "", "general* plant/deck")
		expectChannels(t, w.Pia, "", "general plant/deck*")
		w.CutSite("plant")
		time.Sleep(30 * time.Second)
		expectChannels(t, w.Kai, "", "general* ?")
		expectChannels(t, w.Pia, "", "plant/deck* ?")
	})
}

func TestLimitedSiteSeesNoChannelQueryFromElsewhere(t *testing.T) {
	t.Parallel()
	simcluster.RunLimitedSite(t, false, func(t *testing.T, w *simcluster.LimitedWorld) {
		defer w.ExpectNoRefusals()
		w.AddLimitedSite("shop")
		sam := w.SignInAt(simcluster.ViaBox+1, "sam")
		w.AwaitHome("sam", "shop")
		simcluster.Say(t, w.Pia, newChannel("plant/deck"))
		time.Sleep(time.Minute)
		_, err := admin.Channels.Call(t.Context(), sam, admin.ChannelsArgs{}) // links the sites
		ok(t, err)
		time.Sleep(5 * time.Second)
		site := w.Nodes[w.Peers[simcluster.ViaBox].ID].Node.Parts.Replicas.Host()
		for c, want := range map[*client.Client]string{w.Kai: "plant/deck", sam: "plant/deck", w.Pia: "plant/deck*"} {
			once := func() uint64 {
				before := site.KeysRead()
				expectChannels(t, c, "deck", want)
				return site.KeysRead() - before
			}
			keys := min(once(), once(), once(), once()) // a background loop may run meanwhile
			if (keys > 0) != (c == w.Pia) {
				t.Errorf("the site read %d keys for the query of %s", keys, c.User())
			}
		}
		simcluster.Say(t, w.Pia, channelSetting("plant/deck", "needs.read", "member"))
		time.Sleep(5 * time.Second)
		expectChannels(t, w.Kai, "deck", "")
		w.CutSite("plant")
		time.Sleep(30 * time.Second)
		expectChannels(t, w.Kai, "deck", "?")
	})
}

func TestChannelsCostTheSameAmongTenTimesAsMany(t *testing.T) {
	simcluster.WithCopies(t, "fra", func(t *testing.T, w *simcluster.World) {
		w.StartAll()
		ann, host := w.DialForTest("ann", 0), w.First().Parts.Replicas.Host()
		simcluster.Say(t, ann, newChannel("general"))
		queries := []string{"", "team", "ener", "nothing"}
		measure := func(from, to int) (keys []uint64) {
			simcluster.SayMany(t, ann, to-from, func(i int) client.Message { return client.Message{Room: fmt.Sprint("team-", from+i), Content: "x"} })
			expectChannels(t, ann, fmt.Sprint("team-", to-1), fmt.Sprint("team-", to-1))
			for _, query := range queries {
				once := func() uint64 {
					before := host.KeysRead()
					_, err := admin.Channels.Call(t.Context(), ann, admin.ChannelsArgs{Query: query})
					ok(t, err)
					return host.KeysRead() - before
				}
				keys = append(keys, min(once(), once(), once())) // a background loop may run meanwhile
			}
			return keys
		}
		few, many := measure(0, 1000), measure(1000, 10_000)
		for i, query := range queries {
			t.Logf("%q reads %d keys among 1,000 channels, and %d among 10,000", query, few[i], many[i])
			if many[i] > 2*few[i] {
				t.Errorf("%q costs more than twice as much", query)
			}
		}
	})
}

func TestDefaultChannels(t *testing.T) {
	simcluster.WithHomesWorld(t, nil, func(t *testing.T, w *simcluster.HomesWorld) {
		connect := func(claims edge.Claims) *client.Client {
			defer time.Sleep(3 * time.Second)
			return w.SignIn(simcluster.ViaBox, claims)
		}
		ann, cy := connect(edge.Claims{User: "ann"}), connect(edge.Claims{User: "cy"})
		simcluster.Say(t, ann, newChannel("all-hands"))
		simcluster.Say(t, ann, newChannel("all-random"))
		w.Group("all-secret", ann)
		w.Acked(cy.Room("all-hands").Join(w.Soon()))
		time.Sleep(3 * time.Second)
		w.Acked(ann.Room("all-hands").Kick(w.Soon(), "cy"))
		for _, bad := range []string{"a,,b", "inbox/ann", strings.Repeat("a,", 20) + "a"} {
			if _, err := w.First().Operate(t.Context(), "apps.set", "bad", "demo", "default_rooms="+bad); err == nil {
				t.Errorf("%q was accepted", bad)
			}
		}
		w.ConsoleOperate("apps.set", "good", "demo", "default_rooms=all-missing, all-secret,all-hands,all-random")
		time.Sleep(3 * time.Second)

		bob := connect(edge.Claims{User: "bob"})
		expectChannels(t, bob, "all-", "all-hands* all-random*")
		simcluster.ExpectCode(t, bob, "a private default room", client.Message{Room: "all-secret", Content: "x"}, wire.CodeNotFound)
		w.Acked(bob.Room("all-random").Leave(w.Soon()))
		expectChannels(t, connect(edge.Claims{User: "bob"}), "all-", "all-hands* all-random")
		expectChannels(t, connect(edge.Claims{User: "cy"}), "all-", "all-hands all-random*")
		expectChannels(t, connect(edge.Claims{User: "reader", Rooms: map[string][]string{"*": {"read"}}}), "all-", "all-hands all-random")
	})
}
