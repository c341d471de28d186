//go:build e2e

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/home"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/wire"
)

// conformance is where the transcripts are that all SDKs play; its README says what they mean.
const conformance = "../../sdk/conformance"

// playTranscripts has the Go SDK do what the transcripts say, over one transport.
func playTranscripts(t *testing.T, mesh *home.Context, transport string) {
	files, err := filepath.Glob(filepath.Join(conformance, "*.jsonl"))
	if err != nil || len(files) == 0 {
		t.Fatalf("%d transcripts: %v", len(files), err)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			t.Parallel()
			text, err := os.ReadFile(file)
			cli.Must(err)
			p := &player{t: t, mesh: mesh, transport: transport, suffix: "-" + transport + filepath.Base(file), clients: map[string]*client.Client{}, follows: map[string]*client.Follow{}, asked: make(chan struct{}, 100)}
			for line := range bytes.Lines(text) {
				if !bytes.HasPrefix(line, []byte("#")) {
					p.step(line)
				}
			}
		})
	}
}

// A player has the clients of a transcript, and what they follow. Names get a suffix that no
// other player has.
type player struct {
	t                 *testing.T
	mesh              *home.Context
	transport, suffix string
	clients           map[string]*client.Client
	follows           map[string]*client.Follow
	asked             chan struct{} // gets one for each token of brief
}

// A step is a line of a transcript.
type step struct {
	As, In, Do    string
	Gives         any
	Error         string
	Access        string
	Content       string
	Role          string
	After, Before uint64
	Oldest        bool
	Pinned        bool
	Limit         int
	client.Detail
}

func (p *player) step(line []byte) {
	p.t.Helper()
	var s step
	if err := json.Unmarshal(line, &s); err != nil {
		p.t.Fatalf("%s%v", line, err)
	}
	is, err := p.do(&s)
	switch {
	case wire.Code(err) != s.Error || s.Error == "" && err != nil:
		p.t.Fatalf("%sends with %v", line, err)
	case s.Gives != nil && !has(is, s.Gives):
		p.t.Fatalf("%sgives %v", line, is)
	}
}

// do returns what a step gives, as JSON has it.
func (p *player) do(s *step) (any, error) {
	ctx, c, room := p.t.Context(), p.client(s.As), p.room(s.As, s.In)
	switch s.Do {
	case "create":
		access, err := client.ParseAccess(s.Access)
		cli.Must(err)
		ack, err := c.Create(ctx, room, access)
		return map[string]any{"seq": float64(ack.Seq)}, err
	case "follow":
		f, err := c.Follow(ctx, room, s.After)
		p.follows[s.As+room] = f
		return nil, err
	case "messages":
		in := client.Range{After: s.After, Before: s.Before, Newest: !s.Oldest, Thread: s.Thread, Pinned: s.Pinned, Limit: s.Limit}
		page, err := c.Messages(ctx, room, in, client.Linearizable())
		return p.plains(page.Events), err
	case "history":
		page, err := c.History(ctx, room, s.After, s.Limit, client.Linearizable())
		return p.plains(page.Events), err
	case "read":
		e, err := c.Said(ctx, room, s.Upto)
		cli.Must(err)
		_, err = c.Read(ctx, s.As+p.suffix, e)
		return nil, err
	case "hear", "find":
		return p.hear(ctx, s, p.follows[s.As+room])
	case "outlive":
		for range 4 { // when the last one is asked for, the first has ended
			<-p.asked
		}
		return map[string]any{"lost": float64(c.Ends().Lost)}, nil
	}
	ack, err := c.Publish(ctx, p.message(s, room))
	return map[string]any{"seq": float64(ack.Seq)}, err
}

func (p *player) hear(ctx context.Context, s *step, f *client.Follow) (any, error) {
	for {
		e, err := f.Next(ctx)
		if err != nil {
			return nil, err
		}
		if is := p.plain(e); s.Do == "hear" || has(is, s.Gives) {
			return is, nil
		}
	}
}

func (p *player) message(s *step, room string) client.Message {
	kind, err := client.ParseKind(s.Do)
	cli.Must(err)
	d := s.Detail
	if s.Role != "" {
		d.Role, err = client.ParseRole(s.Role)
		cli.Must(err)
	}
	if d.Subject != "" {
		d.Subject += p.suffix
	}
	for i := range d.Mentions {
		d.Mentions[i] += p.suffix
	}
	return client.Message{Room: room, Kind: kind, Content: s.Content, Detail: &d}
}

func (p *player) client(user string) *client.Client {
	if c := p.clients[user]; c != nil {
		return c
	}
	token, err := cli.TokenSource(p.mesh, p.mesh.App, edge.Claims{User: user + p.suffix})
	cli.Must(err)
	if user == "brief" {
		token = p.brief
	}
	roots, err := p.mesh.Roots()
	cli.Must(err)
	addrs, err := p.mesh.AllAddrs("", 0)
	cli.Must(err)
	c, err := client.Dial(p.t.Context(), client.Config{
		Addrs: addrs, Token: token, RootCAs: roots, ServerName: p.mesh.ServerName, Transport: p.transport,
	})
	cli.Must(err)
	p.t.Cleanup(func() { _ = c.Close() })
	p.clients[user] = c
	return c
}

// brief returns a token that ends soon: nodes take it for as long as clocks may differ.
func (p *player) brief(context.Context) (string, error) {
	p.asked <- struct{}{}
	k := p.mesh.Keys[p.mesh.App]
	return edge.Mint(edge.Key{ID: k.ID, App: p.mesh.App, Secret: k.Secret}, edge.Claims{User: "brief" + p.suffix, Expires: time.Now().Add(5*time.Second - wire.ClockSkew)})
}

// room returns the id of a room, as a user calls it.
func (p *player) room(user, name string) string {
	if name == "inbox" {
		return client.InboxRoom(user + p.suffix)
	}
	if other, ok := strings.CutPrefix(name, "dm/"); ok {
		return client.DirectRoom(user+p.suffix, other+p.suffix)
	}
	return name + p.suffix
}

func (p *player) plains(events []client.Event) any {
	all := make([]any, 0, len(events))
	for _, e := range events {
		all = append(all, p.plain(e))
	}
	return all
}

// plain is what transcripts say of an event, without the suffix.
func (p *player) plain(e client.Event) any {
	is := map[string]any{"seq": e.Seq, "user": e.User, "kind": e.Kind.String(), "content": e.Content}
	if d := e.Detail; d != nil {
		is["target"], is["replyTo"], is["thread"], is["mentions"] = d.Target, d.ReplyTo, d.Thread, d.Mentions
		is["subject"], is["role"], is["key"], is["undo"] = d.Subject, d.Role.String(), d.Key, d.Undo
		if c := d.Conversation; c != nil && c.Last != nil {
			is["conversation"] = map[string]any{"unread": c.Unread, "read": c.Read, "text": c.Last.Text}
		}
	}
	if f := e.Fold; f != nil {
		reactions := map[string]int{}
		for _, r := range f.Reactions {
			reactions[r.Key] = r.Count
		}
		is["versions"], is["replies"], is["gone"], is["reactions"] = f.Versions, f.Replies, f.Gone, reactions
	}
	text, err := json.Marshal(is)
	cli.Must(err)
	var plain any
	cli.Must(json.Unmarshal(bytes.ReplaceAll(text, []byte(p.suffix), nil), &plain))
	return plain
}

// has reports whether a value has all that is wanted of it. Lists are as long.
func has(is, wanted any) bool {
	switch wanted := wanted.(type) {
	case map[string]any:
		is, _ := is.(map[string]any)
		for key, value := range wanted {
			if !has(is[key], value) {
				return false
			}
		}
		return true
	case []any:
		is, ok := is.([]any)
		return ok && slices.EqualFunc(is, wanted, has)
	}
	return is == wanted
}
