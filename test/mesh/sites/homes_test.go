package sites_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	apiv1 "github.com/starling-im/starling/api/v1"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

func TestHomeUsersWorkThroughCut(t *testing.T) {
	simcluster.WithHomesWorld(t, nil, func(t *testing.T, w *simcluster.HomesWorld) {
		pia, kai := w.SignIn(simcluster.ViaBox, edge.Claims{User: "pia"}), w.SignIn(simcluster.ViaCloud, edge.Claims{User: "kai"})
		w.Say(pia, "dm/3/ola/pia", "before any home")
		w.Rename(kai, "Kai Berg")
		ok(t, kai.Block(w.Soon(), "", "ola"))
		w.SetHome("plant", "pia", "ida")
		ola := w.SignIn(simcluster.ViaBox, edge.Claims{User: "ola", Home: "plant"})
		w.AwaitHome("ola", "plant")
		w.ExpectIn("plant", "inbox/pia", "inbox/ola", "dm/3/ola/pia")
		time.Sleep(20 * time.Second) // the site copies the profiles

		w.CutSite("plant")
		w.PowerCycle(simcluster.ViaBox)
		ida := w.SignIn(simcluster.ViaBox, edge.Claims{User: "ida", Name: "Ida Lund"})
		w.Group("plant/line", pia, ola, ida)
		read := w.Say(pia, "plant/line", "one")
		w.Say(pia, "plant/line", "two")
		w.Say(ida, "dm/3/ida/ola", "new during the cut")
		w.Acked(ola.Room("plant/line").MarkRead(w.Soon(), read))
		const list = "dm/3/ida/ola=1 dm/3/ola/pia=1 plant/line=1"
		w.ExpectList(ola, list)
		w.Rename(pia, "Pia Holm")
		w.ExpectName(ola, "pia", "Pia Holm")
		w.ExpectName(ola, "kai", "Kai Berg?")
		w.ExpectName(ola, "ida", "Ida Lund?")
		w.Acked(pia.Room("plant/line").Invite(w.Soon(), "kai"))
		ok(t, ida.Block(w.Soon(), "", "ola"))
		w.Group("plant/den", ola)
		for _, blocker := range []string{"ida", "kai"} {
			if _, err := ola.Room("plant/den").Invite(w.Soon(), blocker); wire.Code(err) != wire.CodeForbidden {
				t.Errorf("inviting %s, who has blocked the sender: %v", blocker, err)
			}
		}
		time.Sleep(15 * time.Second) // the cloud notices the cut
		ok(t, kai.Block(w.Soon(), "", "ida"))

		w.Net.Heal()
		w.ExpectName(kai, "ida", "Ida Lund")
		w.ExpectList(kai, "plant/line=0")
		w.ExpectIn("plant", "dm/3/ida/kai")
		if _, err := ida.Room("dm/3/ida/kai").Send(w.Soon(), "hello"); wire.Code(err) != wire.CodeForbidden {
			t.Errorf("writing to a user who blocked the sender during the cut: %v", err)
		}
	})
}

// visitDuringCut checks the list, read markers and profile of users whose inboxes are in fra while
// the second node is cut off. line is a room of that node's region.
func visitDuringCut(w *simcluster.HomesWorld, line string) {
	t, region := w.T, w.Peers[simcluster.ViaBox].Region
	eva, ben := w.SignIn(simcluster.ViaBox, edge.Claims{User: "eva"}), w.SignIn(simcluster.ViaBox, edge.Claims{User: "ben"})
	w.Group(line, ben, eva)
	w.Acked(eva.Room(line).MarkRead(w.Soon(), w.Say(ben, line, "read before the cut")))
	w.Rename(ben, "Ben Erasable")
	time.Sleep(6 * time.Second)

	w.CutSite(region)
	read := w.Say(ben, line, "one")
	w.Say(ben, line, "two")
	w.Group(line+"2", eva)
	w.PowerCycle(simcluster.ViaBox)
	w.ExpectList(eva, line+"2=0? "+line+"=2?")
	if ack := w.Acked(eva.Room(line).MarkRead(w.Soon(), read)); ack.Level != client.LevelAccepted {
		t.Errorf("the ack of a waiting read marker is %+v", ack)
	}
	w.Rename(eva, "Eva Falk")
	w.Rename(ben, "Ben Erasable II")
	b := w.Backend(w.Key, simcluster.Server, simcluster.ViaBox)
	if ack, err := b.UpdateConversation(w.Soon(), &apiv1.UpdateConversationRequest{User: "eva", Room: line, Pinned: new(true)}); !ack.GetQueued() {
		t.Errorf("pinning: %v, %v", ack, err)
	}
	if list, err := b.ListConversations(w.Soon(), &apiv1.ListConversationsRequest{User: "eva", Pinned: true}); !list.GetStale() || len(list.Conversations) != 1 {
		t.Errorf("the pinned conversations: %v, %v", list, err)
	}
	if page, _ := ben.Messages(w.Soon(), "inbox/eva", client.Range{Newest: true}); len(page.Events) > 0 {
		t.Errorf("another user reads the list: %+v", page)
	}
	ok(t, eva.Close()) // so that only the node has her changes
	w.PowerCycle(simcluster.ViaBox)
	w.ExpectList(w.SignIn(simcluster.ViaBox, edge.Claims{User: "eva"}), line+"2=0? "+line+"=1?")
	w.ExpectName(ben, "eva", "Eva Falk?")
	_, err := simcluster.OperateOn(w.World, "fra-1", admin.RecordErasure, admin.RecordErasureArgs{App: "demo", User: "ben", ID: "1"})
	ok(t, err)
	inbox, err := w.First().GroupOf("demo", "inbox/ben")
	ok(t, err)
	_, err = simcluster.OperateOn(w.World, "fra-1", admin.EraseUser, admin.EraseUserArgs{App: "demo", User: "ben", Group: inbox})
	ok(t, err)

	w.Net.Heal()
	far := w.SignIn(simcluster.ViaCloud, edge.Claims{User: "eva"})
	w.ExpectName(far, "eva", "Eva Falk")
	w.ExpectList(far, line+"2=0 "+line+"=1")
	time.Sleep(10 * time.Second)
	for id, r := range w.Nodes {
		r.Node.EachStored(t, func(place, data string) {
			if strings.Contains(data, "Erasable") {
				t.Errorf("%s keeps the name of an erased user in %s", id, place)
			}
		})
	}
}

func TestUnreachableInboxAtSite(t *testing.T) {
	simcluster.WithHomesWorld(t, nil, func(t *testing.T, w *simcluster.HomesWorld) {
		w.AwaitHome("eva", "")
		visitDuringCut(w, "plant/line")
		w.CutSite("plant")
		start := time.Now()
		_, err := w.Backend(w.Key, edge.Claims{User: "eva"}, simcluster.ViaBox).InviteMember(w.Soon(), &apiv1.InviteMemberRequest{Room: "plant/line2", User: "kai"})
		if took := time.Since(start); err == nil || !strings.Contains(err.Error(), "is offline") || took > 2*time.Second {
			t.Errorf("an invitation between two visitors: %v after %v", err, took)
		}
	})
}

func TestUnreachableInboxInRegion(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := &simcluster.HomesWorld{World: simcluster.NewWorld(t, "fra", "iad")}
		defer w.Close()
		w.Survive, w.Before = geo.SurviveNode, func(n *simcluster.NodeSetup) { n.Config.Apps[0].Homes = []string{"fra"} }
		w.Start("fra-1")
		w.Start("iad-1")
		w.AwaitDirectory("feature level 3", func(s *directory.State) bool { return s.Level() >= directory.LevelLifecycle })
		visitDuringCut(w, "~iad/line")
	})
}

func TestHomeChanges(t *testing.T) {
	simcluster.WithHomesWorld(t, nil, func(t *testing.T, w *simcluster.HomesWorld) {
		const direct = "dm/3/kai/pia"
		kai := w.SignIn(simcluster.ViaCloud, edge.Claims{User: "kai"})
		w.Say(kai, direct, "first")
		pia := w.SignIn(simcluster.ViaBox, edge.Claims{User: "pia", Home: "plant"})
		w.AwaitHome("pia", "plant")
		seen := w.Observe(t.Context(), pia, direct)
		for _, step := range [][2]string{{"", "fra"}, {"plant", "plant"}, {"fra", "fra"}} {
			w.SetHome(step[0], "pia")
			w.Say(kai, direct, "on the way to "+step[1])
			w.AwaitHome("pia", step[0])
			w.ExpectIn(step[1], direct, "inbox/pia")
		}
		w.PowerCycle(simcluster.ViaBox) // pia presents her older token again
		w.ExpectList(pia, direct+"=4")
		time.Sleep(3 * time.Second)
		if home := w.First().Directory().UserHome("demo", "pia").Region; len(seen.Events(t)) != 4 || home != "fra" {
			t.Errorf("the home is %q, and the subscriber saw %q", home, seen.Events(t))
		}
		if _, err := simcluster.OperateOn(w.World, "fra-1", admin.MoveRoom, admin.MoveRoomArgs{App: "demo", Room: direct, Region: "plant"}); wire.Code(err) != wire.CodeConflict {
			t.Errorf("moving a room away from its home: %v", err)
		}
		for _, bad := range []admin.SetUserHomesArgs{{Home: "plant"}, {Users: []string{"pia"}, Home: "moon"}, {Users: []string{"starling/x"}, Home: "plant"}} {
			bad.App = "demo"
			if _, err := simcluster.OperateOn(w.World, "fra-1", admin.SetUserHomes, bad); err == nil || wire.AsError(err).Retryable {
				t.Errorf("%+v: %v", bad, err)
			}
		}
		eraseAndReuse(w, "pia")
	})
}

// eraseAndReuse checks that the redirects to an erased inbox do not get in its successor's way,
// whether the erasure reached all groups or only the site's.
func eraseAndReuse(w *simcluster.HomesWorld, user string) {
	for _, complete := range []bool{true, false} {
		w.SetHome("plant", user)
		w.AwaitHome(user, "plant")
		w.ExpectIn("plant", "inbox/"+user)
		group, err := w.First().GroupOf("demo", "inbox/"+user)
		for done := false; complete && !done && err == nil; {
			var info admin.ForgottenInfo
			info, err = simcluster.OperateOn(w.World, "fra-1", admin.ForgetUser, admin.ForgetUserArgs{App: "demo", User: user})
			done = info.Done
		}
		if !complete {
			_, err = simcluster.OperateOn(w.World, "fra-1", admin.EraseUser, admin.EraseUserArgs{App: "demo", User: user, Group: group})
			w.SetHome("", user)
		}
		ok(w.T, err)
		w.AwaitHome(user, "")
		time.Sleep(2 * time.Second)
		w.Rename(w.SignIn(simcluster.ViaCloud, edge.Claims{User: user}), "Successor")
		w.ExpectIn("fra", "inbox/"+user)
	}
}

// The cloud changes homes while a site of three nodes still acts on the old ones.
func TestHomeChangesDuringCut(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := &simcluster.HomesWorld{World: simcluster.NewWorld(t, "fra")}
		defer w.Close()
		w.Survive = geo.SurviveNode
		w.Start("fra-1")
		w.AddSite("plant", 3, "demo")
		w.SetHome("plant", "leaver")
		w.AwaitHome("leaver", "plant")
		w.CutSite("plant")
		w.SetHome("", "leaver")
		w.SetHome("plant", "joiner")
		for node := range w.Peers {
			c := w.SignIn(node, edge.Claims{User: "kai"})
			for _, user := range []string{"leaver", "joiner"} {
				ack := w.Acked(c.Publish(w.Soon(), client.Message{Room: client.DirectRoom("kai", user), Content: "hello", Level: client.LevelAccepted}))
				if delegated := user == "leaver" && node != simcluster.ViaCloud; delegated != (ack.Level == client.LevelCommitted) {
					t.Errorf("writing to %s through node %d: %+v", user, node, ack)
				}
			}
		}
		w.Net.Heal()
		for user, region := range map[string]string{"leaver": "fra", "joiner": "plant"} {
			w.ExpectIn(region, client.DirectRoom("kai", user), client.InboxRoom(user))
			w.ExpectList(w.SignIn(simcluster.ViaCloud, edge.Claims{User: user}), client.DirectRoom("kai", user)+"=4")
		}
	})
}

func TestWaitingChangesEndWithKeyAndApp(t *testing.T) {
	simcluster.WithHomesWorld(t, nil, func(t *testing.T, w *simcluster.HomesWorld) {
		stored := func() (names string) {
			w.Nodes["plant-1"].Node.EachStored(t, func(_, data string) {
				for _, name := range []string{"Genuine", "Forged"} {
					if strings.Contains(data, name) {
						names += name
					}
				}
			})
			return names
		}
		w.Rename(w.SignIn(simcluster.ViaBox, edge.Claims{User: "eva"}), "Genuine")
		w.CutSite("plant")
		w.Rename(w.SignIn(simcluster.ViaBox, edge.Claims{User: "eva", Home: "plant"}), "Forged")
		w.Expect("ForgedGenuine", stored)
		ok(t, w.First().Change(w.Soon(), "leak", directory.Change{DeleteKey: directory.AppKey{App: "demo", Key: directory.Key{ID: w.Key.ID}, Leaked: true}}))
		w.Net.Heal()
		time.Sleep(30 * time.Second)
		w.Expect("Genuine", stored)
		if home := w.First().Directory().UserHome("demo", "eva"); home.Region != "" {
			t.Errorf("a token of a leaked key set the home %+v", home)
		}
		app, _ := w.First().Directory().App("demo")
		ok(t, w.First().Change(w.Soon(), "end", directory.Change{EndApp: directory.Deletion{App: "demo", ID: app.ID, Number: 1}}))
		w.Expect("", stored)
	})
}

func TestHomesNeedLevel3(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := &simcluster.HomesWorld{World: simcluster.NewWorld(t, "fra")}
		defer w.Close()
		w.MaxFeatureLevel = int(directory.LevelConsumers)
		w.Start("fra-1")
		w.Rename(w.SignIn(simcluster.ViaCloud, edge.Claims{User: "pia", Home: "fra"}), "Pia")
		time.Sleep(3 * time.Second)
		_, err := simcluster.OperateOn(w.World, "fra-1", admin.SetUserHomes, admin.SetUserHomesArgs{App: "demo", Users: []string{"pia"}, Home: "fra"})
		if err == nil || !strings.Contains(err.Error(), "feature level 3") || w.First().Directory().HasUserHomes("demo") {
			t.Errorf("at level 2: %v, with the homes %v", err, w.First().Directory().UserHomes("demo"))
		}
	})
}
