package push_test

import (
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/feature/email/emailtest"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/relay"
)

// Most tests shorten the delay, because an idle cluster costs CPU time too. After mailSettles, a mail has arrived.
const shortDelay, mailSettles = time.Minute, shortDelay + 10*time.Second

// mailWorld is a cluster whose demo app sends mail.
type mailWorld struct {
	*simcluster.PushWorld
	checked map[string]int // by user, the mails that expect has returned
}

// inMailWorld runs a test with a node in each region. A delay of 0 keeps the default.
func inMailWorld(t *testing.T, regions []string, delay time.Duration, test func(*testing.T, *mailWorld)) {
	simcluster.InPushWorld(t, regions, nil, func(t *testing.T, push *simcluster.PushWorld) {
		push.SetUpMissedMail(delay)
		test(t, &mailWorld{PushWorld: push, checked: map[string]int{}})
	})
}

// expect checks that a user has got one new mail, which has the texts, or lacks those that start with "!".
func (w *mailWorld) expect(user string, texts ...string) emailtest.Mail {
	w.T.Helper()
	mails := w.newMails(user)
	if len(mails) != 1 {
		w.T.Fatalf("%s has %d new mails, want one with %q: %+v", user, len(mails), texts, mails)
	}
	all := "Subject: " + mails[0].Subject + "\n" + mails[0].Text
	for _, text := range texts {
		if text, lacks := strings.CutPrefix(text, "!"); strings.Contains(all, text) == lacks {
			w.T.Errorf("the mail to %s has %q: %t\n%s", user, text, lacks, all)
		}
	}
	return mails[0]
}

func (w *mailWorld) expectNone(users ...string) {
	w.T.Helper()
	for _, user := range users {
		if mails := w.newMails(user); len(mails) > 0 {
			w.T.Errorf("%s has got %+v", user, mails)
		}
	}
}

func (w *mailWorld) newMails(user string) []emailtest.Mail {
	mails := w.Mail.To(simcluster.EmailOf(user))[w.checked[user]:]
	w.checked[user] += len(mails)
	return mails
}

// expectIdle checks that no room or inbox has work left.
func (w *mailWorld) expectIdle() {
	w.T.Helper()
	time.Sleep(30 * time.Second) // for the checkpoints
	for id, r := range w.Nodes {
		if r.Node.AppsWithBacklog("missed")["demo"] {
			w.T.Errorf("%s has a backlog left", id)
		}
	}
}

// group creates a room of alice's.
func (w *mailWorld) group(name, title string, members ...string) {
	w.T.Helper()
	w.As("alice", client.Message{Room: name, Kind: client.KindCreate, Access: client.AccessGroup})
	setting := &client.Detail{Key: "title"}
	w.As("alice", client.Message{Room: name, Kind: client.KindSet, Content: title, Detail: setting})
	for _, user := range members {
		w.As(user, client.Message{Room: name, Kind: client.KindJoin})
	}
}

// mention sends a message of alice's.
func (w *mailWorld) mention(name, text string, users ...string) uint64 {
	w.T.Helper()
	return w.As("alice", client.Message{Room: name, Content: text, Detail: &client.Detail{Mentions: users}})
}

func (w *mailWorld) prefer(user string, change admin.PushPreferences) admin.PushPreferences {
	w.T.Helper()
	args := admin.SetPushPreferencesArgs{Change: change}
	result, err := simcluster.PushCall(w.PushWorld, relay.Peer{App: "demo", User: user}, admin.SetPushPreferences, args)
	ok(w.T, err)
	return result
}

func (w *mailWorld) emailPreference(user string) string {
	w.T.Helper()
	peer := relay.Peer{App: "demo", User: user}
	result, err := simcluster.PushCall(w.PushWorld, peer, admin.GetPushPreferences, admin.GetPushPreferencesArgs{})
	ok(w.T, err)
	return result.Email
}

func (w *mailWorld) rename(user, name string) {
	w.T.Helper()
	_, err := w.Server.SetProfile(w.T.Context(), user, client.ProfileUpdate{Name: &name})
	ok(w.T, err)
}

func withAlice(user string) string { return client.DirectRoom("alice", user) }
