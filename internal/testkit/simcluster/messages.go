package simcluster

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"image"
	"image/png"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// NewTown starts four regions; the last has no replica of rooms homed in the first.
func NewTown(t *testing.T, before ...func(*NodeSetup)) *World {
	w := NewWorld(t, "fra", "fra", "fra", "sin")
	if len(before) > 0 {
		w.Before = before[0]
	}
	for _, p := range w.Peers {
		w.Start(p.ID)
	}
	time.Sleep(5 * time.Second) // wait for node discovery
	return w
}

// Say publishes a message and returns its seq.
func Say(t *testing.T, c *client.Client, m client.Message) uint64 {
	t.Helper()
	a, err := c.Publish(t.Context(), m)
	OK(t, err)
	return a.Seq
}

// Observer subscribes to a room and checks that it receives the sequence numbers 1, 2, 3 …
type Observer struct {
	mu   sync.Mutex
	seen []string // seen[seq-1] is the event's id and content
	bad  error
	Done chan struct{}
}

func (w *World) Observe(ctx context.Context, c *client.Client, room string) *Observer {
	o := &Observer{Done: make(chan struct{})}
	f, err := c.Follow(ctx, room, 0)
	OK(w.T, err)
	go func() {
		defer close(o.Done)
		for {
			e, err := f.Next(ctx)
			if err != nil {
				return
			}
			o.mu.Lock()
			if want := uint64(len(o.seen) + 1); e.Seq != want && o.bad == nil {
				o.bad = fmt.Errorf("seq %d where %d belongs", e.Seq, want)
			}
			o.seen = append(o.seen, e.ID+" "+e.Content)
			o.mu.Unlock()
		}
	}()
	return o
}

func (o *Observer) Events(t *testing.T) []string {
	o.mu.Lock()
	defer o.mu.Unlock()
	OK(t, o.bad)
	return append([]string(nil), o.seen...)
}

// SentAs publishes a message and returns its current state.
func SentAs(t *testing.T, c *client.Client, m client.Message) client.Event {
	t.Helper()
	e, err := c.Message(t.Context(), m.Room, Say(t, c, m))
	OK(t, err)
	return e
}

// ExpectCode checks that publishing m fails with an error code.
func ExpectCode(t *testing.T, c *client.Client, what string, m client.Message, code string) {
	t.Helper()
	if _, err := c.Publish(t.Context(), m); wire.Code(err) != code {
		t.Errorf("%s: got %v, want %q", what, err, code)
	}
}

// Recalling returns the message that recalls message seq.
func Recalling(room string, seq uint64) client.Message {
	return client.Message{Room: room, Kind: client.KindRecall, Detail: &client.Detail{Target: seq}}
}

// Fill pipelines the given number of messages of roughly the given size to a room, and waits for
// all acks.
func Fill(t *testing.T, c *client.Client, room string, many, bytes int) {
	t.Helper()
	SayMany(t, c, many, func(i int) client.Message {
		return client.Message{Room: room, Content: fmt.Sprint(i, strings.Repeat("x", bytes))}
	})
}

// SayMany pipelines n messages and waits for all acks. That is much cheaper than a loop over
// say, which simulates a round trip and a commit for each.
func SayMany(t *testing.T, c *client.Client, n int, message func(i int) client.Message) {
	t.Helper()
	var sent sync.WaitGroup
	for i := range n {
		sent.Add(1)
		c.Send(t.Context(), message(i), func(_ client.Ack, err error) {
			if err != nil {
				t.Error(err)
			}
			sent.Done()
		})
	}
	sent.Wait()
}

func (w *World) NamedToken(claims edge.Claims) string {
	claims.Expires = time.Now().Add(time.Hour)
	token, err := edge.Mint(w.Key, claims)
	OK(w.T, err)
	return token
}

// MoveInboxAway moves a user's inbox to another region.
func (w *World) MoveInboxAway(user string) {
	w.T.Helper()
	from, err := w.First().GroupOf("demo", room.InboxID(user))
	OK(w.T, err)
	args := []string{"demo", room.InboxID(user), "fra"}
	if g, _ := w.First().Directory().Group(from); g.Region == "fra" {
		args[2] = "iad"
	}
	for range 300 {
		var move starling.RoomMove
		if OK(w.T, w.Ask("iad-1", "rooms.move", &move, args...)); move.Moved {
			time.Sleep(2 * time.Second)
			return
		}
		args = append(args[:3], fmt.Sprint(move.From))
		time.Sleep(100 * time.Millisecond)
	}
	w.T.Fatalf("the inbox of %s does not move", user)
}

const (
	ReneID = "ffc1e52a-90b4-4f0e-8d3c-5b6a7e8f9a01"
	MingID = "ada41c07-52aa-4f0e-8d3c-5b6a7e8f9a02"
	AnonID = "0b7d19e4-52aa-4f0e-8d3c-5b6a7e8f9a03"
)

// AwaitProfiles waits until the feature level has risen and all groups have leaders. Either can come first.
func (w *World) AwaitProfiles() {
	w.T.Helper()
	for id, n := range w.Nodes {
		ready := func() bool {
			return n.Node.Parts.Cluster.Supports(directory.LevelConsumers) &&
				!slices.ContainsFunc(n.Node.Parts.Replicas.Host().Status(), func(s consensus.Status) bool { return s.Leader == "" })
		}
		for deadline := time.Now().Add(time.Minute); !ready(); time.Sleep(100 * time.Millisecond) {
			if time.Now().After(deadline) {
				w.T.Fatalf("%s lacks the feature level or a leader", id)
			}
		}
	}
}

func (w *World) SetProfileSetting(setting string) {
	w.T.Helper()
	_, err := w.First().Operate(w.T.Context(), "apps.set", setting, "demo", setting)
	OK(w.T, err)
}

// AvatarFile returns a PNG file that differs for each seed.
func AvatarFile(t *testing.T, seed int) []byte {
	img := image.NewGray(image.Rect(0, 0, 48, 32))
	for i := range img.Pix {
		img.Pix[i] = uint8(i * i * (2*seed + 1) >> 3)
	}
	var b bytes.Buffer
	OK(t, png.Encode(&b, img))
	return b.Bytes()
}

// LastOf returns what a user's inbox shows of a room's last message.
func LastOf(t *testing.T, c *client.Client, user, room string) client.Glimpse {
	t.Helper()
	page, err := c.Messages(t.Context(), client.InboxRoom(user), client.Range{Newest: true}, client.Linearizable())
	OK(t, err)
	for _, e := range page.Events {
		if conversation := e.Detail.Conversation; conversation != nil && conversation.Room == room && conversation.Last != nil {
			return *conversation.Last
		}
	}
	return client.Glimpse{}
}

// PostJSON calls a method of the HTTP API, and returns the status and the compact response.
func (b *Backend) PostJSON(t *testing.T, method, body string) string {
	t.Helper()
	response, err := b.HTTP.Post(b.URL+"/starling.api.v1."+method, "application/json", strings.NewReader(body))
	OK(t, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	OK(t, err)
	var compacted bytes.Buffer
	OK(t, json.Compact(&compacted, text))
	return http.StatusText(response.StatusCode) + " " + compacted.String()
}

// CreateGroup creates a group whose first member is its owner.
func CreateGroup(t *testing.T, server, owner *client.Client, room string, members ...string) {
	t.Helper()
	_, err := owner.Create(t.Context(), room, client.AccessGroup)
	OK(t, err)
	for _, user := range members {
		Say(t, server, client.Message{Room: room, Kind: client.KindJoin, ActAs: user})
	}
}
