package push_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// Each node loses power once: before the handover, while the mail waits, and while the relay is down.
func TestMissedMailOutlivesOutageAndLeaders(t *testing.T) {
	inMailWorld(t, threePushRegions, 0, func(t *testing.T, w *mailWorld) {
		var users []string
		for _, region := range threePushRegions {
			users = append(users, w.KeptIn(region))
		}
		w.VerifyEmails(users...)
		w.Mail.SetDown(true)
		for _, user := range users {
			w.Tell("alice", user, "kept")
			w.Tell("carol", user, "read meanwhile")
		}
		for i, pause := range []time.Duration{10 * time.Second, 5 * time.Minute, 15 * time.Minute} {
			time.Sleep(pause)
			w.Kill(w.Peers[i].ID, 0)
			time.Sleep(30 * time.Second)
			w.Start(w.Peers[i].ID)
		}
		for _, user := range users {
			w.Read(user, client.DirectRoom("carol", user))
		}
		time.Sleep(54 * time.Minute) // an hour after the mails were due
		w.expectNone(users...)
		w.Mail.SetDown(false)
		time.Sleep(5 * time.Minute)
		for _, user := range users {
			w.expect(user, "> kept", "!read meanwhile")
		}
		w.expectIdle()
		w.expectNone(users...)
	})
}

// The leader dies when the relay has the mail, and before it has noted that.
func TestRepeatedMissedMailHasTheSameID(t *testing.T) {
	inMailWorld(t, threePushRegions, shortDelay, func(t *testing.T, w *mailWorld) {
		user := w.KeptIn("sin")
		w.VerifyEmails(user)
		w.Tell("alice", user, "hello")
		time.Sleep(shortDelay - time.Second)
		leader := inboxLeader(w.PushWorld, user)
		for end := time.Now().Add(mailSettles); len(w.Mail.Mails()) == 0 && time.Now().Before(end); {
			time.Sleep(time.Millisecond)
		}
		w.CutOffNode(leader)
		first := w.expect(user, "hello").Header.Get("Message-ID")
		time.Sleep(mailSettles)
		if repeat := w.expect(user, "hello").Header.Get("Message-ID"); repeat != first || first == "" {
			t.Errorf("the mail %q is repeated as %q", first, repeat)
		}
		w.Net.Heal()
		w.Tell("alice", user, "more")
		time.Sleep(2 * mailSettles)
		if next := w.expect(user, "more", "!hello").Header.Get("Message-ID"); next == first {
			t.Errorf("another mail has the same ID %q", next)
		}
	})
}

func TestMissedMailFollowsMoves(t *testing.T) {
	inMailWorld(t, threePushRegions, 5*time.Minute, func(t *testing.T, w *mailWorld) {
		user := w.KeptIn("fra")
		w.VerifyEmails(user)
		w.group("~fra/team", "Team", user)
		w.mention("~fra/team", "on the move", user)
		w.MoveDemoRoom("~fra/team", "iad") // before its handover
		time.Sleep(time.Minute)
		w.MoveDemoRoom(client.InboxRoom(user), "sin")
		time.Sleep(3 * time.Minute)
		w.expectNone(user)
		time.Sleep(mailSettles)
		w.expect(user, "on the move")
		if leader := inboxLeader(w.PushWorld, user); leader != "sin-1" {
			t.Errorf("%s leads the inbox", leader)
		}
		w.expectIdle()
	})
}

func TestRefusedMissedMailIsNotRepeated(t *testing.T) {
	inMailWorld(t, simcluster.OnePushNode, shortDelay, func(t *testing.T, w *mailWorld) {
		w.VerifyEmails("bob", "carol")
		w.Mail.Refuse(simcluster.EmailOf("bob"))
		w.Tell("alice", "bob", "hello")
		w.Tell("alice", "carol", "hello")
		time.Sleep(mailSettles)
		w.expect("carol", "hello")
		w.expectIdle()
	})
}

// Mira's inbox is at the site and Kai's in the cloud. Both are mentioned on both sides, before and during the cut.
func TestOneMissedMailAfterACut(t *testing.T) {
	simcluster.WithHomesWorld(t, nil, func(t *testing.T, homes *simcluster.HomesWorld) {
		w := &mailWorld{PushWorld: &simcluster.PushWorld{World: homes.World}, checked: map[string]int{}}
		w.SetUpMissedMail(5 * time.Minute)
		homes.SetHome("plant", "mira", "odo")
		homes.AwaitHome("mira", "plant")
		homes.AwaitHome("odo", "plant")
		w.VerifyEmails("mira", "kai")
		mira := homes.SignIn(simcluster.ViaBox, edge.Claims{User: "mira"})
		kai := homes.SignIn(simcluster.ViaCloud, edge.Claims{User: "kai"})
		authors := map[string]*client.Client{
			"plant/": homes.SignIn(simcluster.ViaBox, edge.Claims{User: "odo"}),
			"cloud/": homes.SignIn(simcluster.ViaCloud, edge.Claims{User: "ann"}),
		}
		mention := func(prefix, name string) uint64 {
			detail := &client.Detail{Mentions: []string{"mira", "kai"}}
			m := client.Message{Room: prefix + name, Content: "in " + prefix + name, Detail: detail}
			return simcluster.Say(t, authors[prefix], m)
		}
		for prefix, author := range authors {
			for _, name := range []string{"before", "during", "read"} {
				homes.Group(prefix+name, author, mira, kai)
			}
		}
		homes.ExpectIn("plant", "plant/before", client.InboxRoom("mira"))
		mention("plant/", "before")
		time.Sleep(time.Minute)
		w.CutSite("plant")
		for prefix := range authors {
			mention(prefix, "during")
		}
		homes.Acked(mira.Room("plant/read").MarkRead(homes.Soon(), mention("plant/", "read")))
		homes.Acked(kai.Room("cloud/read").MarkRead(homes.Soon(), mention("cloud/", "read")))
		time.Sleep(12 * time.Minute)
		w.expectNone("mira")
		w.expect("kai", "in cloud/during", "!plant%2F", "!cloud%2Fread") // the site may have deleted its message
		w.Net.Heal()
		time.Sleep(9 * time.Minute)
		w.expect("mira", "plant%2Fbefore", "plant%2Fduring", "in cloud/during", "in cloud/read", "!plant%2Fread")
		w.expect("kai", "plant%2Fbefore", "plant%2Fduring", "plant%2Fread", "!cloud%2F")
		w.expectIdle()
	})
}

// A limited site has no email. Its users' messages still cause mails to others, and no room waits for it.
func TestMissedMailAndLimitedSites(t *testing.T) {
	t.Parallel()
	simcluster.RunLimitedSite(t, false, func(t *testing.T, site *simcluster.LimitedWorld) {
		w := &mailWorld{PushWorld: &simcluster.PushWorld{World: site.World}, checked: map[string]int{}}
		w.SetUpMissedMail(shortDelay)
		w.VerifyEmails("kai")
		site.Group("team", site.Kai, site.Pia)
		for author, user := range map[*client.Client]string{site.Kai: "pia", site.Pia: "kai"} {
			detail := &client.Detail{Mentions: []string{user}}
			simcluster.Say(t, author, client.Message{Room: "team", Content: "for " + user, Detail: detail})
		}
		time.Sleep(mailSettles)
		w.expect("kai", "for kai")
		w.expectIdle()
		site.ExpectNoRefusals()
	})
}

// Without email nothing is marked. With it, a busy conversation makes one call in a minute, and writes nothing
// to the inbox of a user without an address.
func TestMissedMailCostsNothingPerMessage(t *testing.T) {
	regions := simcluster.SixPushNodes[:3]
	simcluster.InPushWorld(t, regions, simcluster.WithOneReplica, func(t *testing.T, w *simcluster.PushWorld) {
		const users = 6
		chat := func() {
			for range 30 {
				for i := range users {
					w.Tell("alice", fmt.Sprint("user", i), "hello")
				}
				time.Sleep(time.Second)
			}
		}
		heads := func() (sum uint64) {
			for i := range users {
				user := fmt.Sprint("user", i)
				sum += simcluster.StoredInboxHead(t, w.Server, user)
			}
			return sum
		}
		chat()
		for id, r := range w.Nodes {
			if r.Node.AppsWithBacklog("missed")["demo"] {
				t.Errorf("%s has a backlog in an app without email", id)
			}
		}
		w.SetUpMissedMail(0)
		before := heads()
		calls := w.PeerCalls(func() {
			chat()
			time.Sleep(2 * time.Minute)
		})[peerop.HandOverMissed.Name]
		if after := heads(); calls == 0 || calls > users || after != before {
			t.Errorf("%d calls for %d conversations, and %d events in inboxes", calls, users, after-before)
		}
	})
}
