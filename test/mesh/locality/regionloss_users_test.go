package locality_test

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// A townVisit is the work of a town's users during one outage, through one node.
type townVisit struct {
	*town
	l                       *lossTest
	lost                    simcluster.PoP
	round                   string
	node                    *simcluster.TestNode
	device                  client.Config
	user, backend, newcomer *client.Client
	next                    *townVisit // in another region
	file                    client.File
}

type everydayAction struct {
	name string
	do   func(*townVisit, context.Context) error
}

var userActions = []everydayAction{
	{"continue a conversation, with push and webhook", (*townVisit).notifyNeighbour},
	{"sign in", (*townVisit).signIn},
	{"invite a user", (*townVisit).inviteNewcomer},
	{"create a channel with a file", (*townVisit).createChannel},
	{"start a conversation with another region", (*townVisit).startConversation},
	{"list conversations", (*townVisit).listConversations},
}

// laterActions use what other regions have done during the outage.
var laterActions = []everydayAction{
	{"find and join a channel", (*townVisit).findChannel},
	{"find people", (*townVisit).findPeople},
	{"search messages", (*townVisit).searchMessages},
	{"read the app's state", (*townVisit).readAppState},
}

// actionTimeout includes the elections after the restart of all nodes.
const actionTimeout = 30 * time.Second

func performAll(visits []*townVisit, actions []everydayAction) {
	var all sync.WaitGroup
	for _, v := range visits {
		all.Go(func() { v.perform(actions) })
	}
	all.Wait()
	for _, v := range visits {
		if v.newcomer != nil {
			v.l.Clients = append(v.l.Clients, v.newcomer)
		}
	}
}

func (v *townVisit) perform(actions []everydayAction) {
	for _, a := range actions {
		ctx, cancel := context.WithTimeout(v.l.T.Context(), actionTimeout)
		start := time.Now()
		if err := a.do(v, ctx); err != nil {
			v.l.T.Errorf("%s, at %s: %s: %v", v.round, v.node.ID(), a.name, err)
		} else if time.Since(start) > 5*time.Second {
			v.l.T.Logf("%s, at %s: %s took %v", v.round, v.node.ID(), a.name, time.Since(start))
		}
		cancel()
	}
}

// unless returns an error if a condition is false.
func unless(holds bool, format string, args ...any) error {
	if holds {
		return nil
	}
	return fmt.Errorf(format, args...)
}

// pollUntil repeats a check of background work until it passes, or ctx is about to end.
func pollUntil(ctx context.Context, check func() error) error {
	for deadline, _ := ctx.Deadline(); ; time.Sleep(250 * time.Millisecond) {
		if err := check(); err == nil || time.Until(deadline) < time.Second {
			return err
		}
	}
}

func errorOf[T any](_ T, err error) error { return err }

func (v *townVisit) newRoom() string { return v.region + "-" + v.round }
func (v *townVisit) newUser() string { return "new-" + v.newRoom() }

// stopped reports whether a region's rooms lack a quorum. Those of a small PoP have one elsewhere.
func (v *townVisit) stopped(region string) bool { return region == v.lost.Region && v.lost.Nodes >= 3 }

func (v *townVisit) settleIn(ctx context.Context) error {
	device, err := v.invite(ctx, v.ann)
	v.secret, err = device.Secret, cmp.Or(err, errorOf(v.user.Create(ctx, v.channel, client.AccessMembers)))
	for _, n := range v.l.towns {
		for _, user := range []string{n.ann, n.bob} {
			if user != v.ann {
				err = cmp.Or(err, errorOf(v.backend.Publish(ctx, client.Message{Room: v.channel, Kind: client.KindJoin, ActAs: user})))
			}
		}
	}
	return cmp.Or(err, errorOf(v.user.Publish(ctx, client.Message{Room: v.channel, Content: "headline"})))
}

func (v *townVisit) continueChat(ctx context.Context) error {
	v.head++
	ack, err := v.user.Publish(ctx, client.Message{Room: v.direct(), Content: v.round})
	return cmp.Or(err, unless(ack.Seq == v.head, "got seq %d, want %d", ack.Seq, v.head))
}

func (v *townVisit) notifyNeighbour(ctx context.Context) error {
	return cmp.Or(v.continueChat(ctx), pollUntil(ctx, func() error {
		pushed := strings.Contains(fmt.Sprint(v.l.Providers.Received(v.phone)), v.round)
		return cmp.Or(unless(pushed, "no push"), unless(v.l.Webhook.Has(v.direct()) == v.head, "no webhook"))
	}))
}

func (v *townVisit) postSecret(ctx context.Context, action, secret string) ([]byte, error) {
	transport := &http.Transport{
		TLSClientConfig: &tls.Config{RootCAs: v.device.RootCAs, ServerName: v.device.ServerName},
		DialContext:     func(ctx context.Context, _, addr string) (net.Conn, error) { return v.device.DialTCP(ctx, addr) },
	}
	defer transport.CloseIdleConnections()
	body := strings.NewReader(fmt.Sprintf(`{"secret":%q,"nonce":%q}`, secret, rand.Text()))
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://"+v.device.Addrs[0]+"/v1/sign-in/"+action, body)
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/json")
	response, err := transport.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	return answer, cmp.Or(err, unless(response.StatusCode == http.StatusOK, "%s: %s", response.Status, answer))
}

func (v *townVisit) signIn(ctx context.Context) error {
	return errorOf(v.postSecret(ctx, "token", v.secret))
}

func (v *townVisit) invite(ctx context.Context, user string) (device simcluster.SignedDevice, _ error) {
	invitation, err := admin.CreateInvitation.Call(ctx, v.backend, admin.CreateInvitationArgs{App: "demo", User: user, Name: "Ines", Origin: "https://chat.example.test"})
	if err != nil {
		return device, err
	}
	_, code, _ := strings.Cut(invitation.URL, "#invite=")
	answer, err := v.postSecret(ctx, "redeem", code)
	err = cmp.Or(err, json.Unmarshal(answer, &device))
	return device, err
}

func (v *townVisit) inviteNewcomer(ctx context.Context) error {
	device, err := v.invite(ctx, v.newUser())
	if err != nil {
		return err
	}
	cfg := v.device
	cfg.Token = func(context.Context) (string, error) { return device.Token, nil }
	if v.newcomer, err = client.Dial(ctx, cfg); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second) // a stopped room must not delay the next one
	defer cancel()
	return v.awaitDefaults(ctx, v.stopped)
}

func (v *townVisit) awaitAllDefaults(ctx context.Context) error {
	return v.awaitDefaults(ctx, func(string) bool { return false })
}

func (v *townVisit) awaitDefaults(ctx context.Context, except func(region string) bool) error {
	return pollUntil(ctx, func() error {
		page, err := v.backend.Messages(ctx, client.InboxRoom(v.newUser()), client.Range{Newest: true})
		for _, n := range v.l.towns[:2] {
			listed := simcluster.DescribeList(simcluster.EntriesOf(page.Events), n.channel) != ""
			err = cmp.Or(err, unless(listed || except(n.region), "the newcomer is not in %s", n.channel))
		}
		return err
	})
}

func (v *townVisit) createChannel(ctx context.Context) (err error) {
	if _, err = v.user.Create(ctx, v.newRoom(), client.AccessMembers); err != nil {
		return err
	}
	if v.file, err = v.user.Upload(ctx, v.newRoom(), "plan", "", bytes.NewReader(simcluster.Labeled(v.newRoom())), nil); err != nil {
		return err
	}
	return errorOf(v.user.Publish(ctx, v.file.Message(v.newRoom())))
}

func (v *townVisit) startConversation(ctx context.Context) error {
	return send(v.user, client.DirectRoom(v.ann, v.next.newUser()))(ctx)
}

func (v *townVisit) listConversations(ctx context.Context) error {
	list, _, err := v.user.Conversations(ctx, 0)
	for _, n := range v.l.towns {
		asExpected := func(c client.Conversation) bool { return c.Room == n.channel && c.Stale == v.stopped(n.region) }
		err = cmp.Or(err, unless(slices.ContainsFunc(list, asExpected), "%s is missing or wrongly marked in %+v", n.channel, list))
	}
	entry := simcluster.DescribeList(list, v.direct())
	return cmp.Or(err, unless(strings.Contains(entry, v.round), "the last message is not in %q", entry))
}

func (v *townVisit) findChannel(ctx context.Context) error {
	name := v.next.newRoom()
	page, err := admin.Channels.Call(ctx, v.user, admin.ChannelsArgs{Query: name})
	var content bytes.Buffer
	return cmp.Or(
		err, unless(len(page.Channels) == 1 && page.Incomplete == v.stopped(v.lost.Region), "found %+v", page),
		errorOf(v.user.Publish(ctx, client.Message{Room: name, Kind: client.KindJoin})),
		errorOf(v.user.Download(ctx, name, v.next.file.ID, &content, nil)),
		unless(bytes.Equal(content.Bytes(), simcluster.Labeled(name)), "the file differs"),
	)
}

func (v *townVisit) findPeople(ctx context.Context) error {
	page, err := admin.ListUsers.Call(ctx, v.user, admin.ListUsersArgs{Query: "ann-"})
	profile, profileErr := v.user.Profile(ctx, v.next.newUser())
	return cmp.Or(err, profileErr, unless(len(page.Users) == len(v.l.towns), "found %+v", page), unless(profile.Name == "Ines", "got %+v", profile))
}

// searchMessages may find that a new channel is moving to its users' region, which the result must say.
func (v *townVisit) searchMessages(ctx context.Context) error {
	var found client.SearchResult
	err := pollUntil(ctx, func() (err error) {
		found, err = v.user.Search(ctx, client.Search{Query: "headline"})
		moving := func(gap client.SearchGap) bool { return strings.HasSuffix(gap.Room, v.round) }
		return cmp.Or(err, unless(!slices.ContainsFunc(found.Unreachable, moving), "%v is still moving", found.Unreachable))
	})
	marked := len(found.Unreachable) > 0
	return cmp.Or(err, unless(len(found.Hits) == len(v.l.towns) && marked == v.stopped(v.lost.Region), "%d hits, without %v", len(found.Hits), found.Unreachable))
}
