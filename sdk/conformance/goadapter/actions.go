package main

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/starling-im/starling/client"
)

func (r *request) run(ctx context.Context) (any, error) {
	if r.Do == "connect" {
		return object{}, r.connect(ctx)
	}
	c, err := load[*client.Client](&clients, r.As)
	if err != nil {
		return nil, err
	}
	switch r.Do {
	case "suspend":
		c.Suspend()
	case "resume":
		c.Resume()
	case "close":
		err = c.Close()
	case "sendAll":
		return r.sendAll(ctx, c)
	case "subscribe":
		err = r.subscribe(ctx, c.Room(r.In))
	case "unsubscribe":
		var s *client.Subscription
		if s, err = load[*client.Subscription](&subscriptions, key{r.As, r.In, 0}); err == nil {
			s.Close()
		}
	case "markRead":
		_, err = c.Room(r.In).MarkRead(ctx, r.Seq)
	case "setTyping":
		c.Room(r.In).SetTyping(r.Typing)
	case "setPresence":
		err = c.Present(client.Presence{Own: map[string]client.State{"online": client.Online, "away": client.Away}[r.State]})
	case "watchPresence":
		err = c.Present(client.Presence{Watch: r.Users, Each: func(user string, state client.State, _ time.Time) {
			r.write("item", object{"user": user, "state": state.String()})
		}})
	case "setProfile":
		_, err = c.SetProfile(ctx, "", client.ProfileUpdate{Name: &r.Name})
	case "registerPush":
		_, err = c.RegisterPush(ctx, "", client.PushRegistration{Provider: r.Provider, Address: r.Address, Exclusive: r.Exclusive, ThreadBadge: r.ThreadBadge})
	case "getPushPreferences", "setPushLevel", "setQuietHours", "setNotify":
		return r.preferences(ctx, c)
	case "unregisterPush":
		_, err = c.UnregisterPush(ctx, "")
	case "messages", "events", "conversations", "search", "explainSearch", "getProfile":
		return r.read(ctx, c)
	case "threads", "followThread", "unfollowThread", "markThreadRead":
		return r.threads(ctx, c)
	case "readStream":
		return r.readStream(ctx)
	case "appendStream", "endStream":
		err = r.writeStream(ctx)
	default:
		ack, err := r.send(ctx, c)
		return object{"seq": ack.Seq}, err
	}
	return object{}, err
}

func (r *request) preferences(ctx context.Context, c *client.Client) (any, error) {
	switch r.Do {
	case "setPushLevel":
		return c.SetPushPreferences(ctx, client.PushPreferences{Level: r.Level})
	case "setQuietHours":
		return c.SetPushPreferences(ctx, client.PushPreferences{QuietHours: &client.QuietHours{Start: r.Begin, End: r.End, TimeZone: r.Zone}})
	case "setNotify":
		_, err := c.Publish(ctx, client.Marking(c.User(), client.MarkNotify, client.Conversation{Room: r.In, Notify: r.Level}))
		return object{}, err
	}
	return c.PushPreferences(ctx)
}

func (r *request) connect(ctx context.Context) error {
	ca, err := os.ReadFile(r.CA)
	if err != nil {
		return err
	}
	cfg := client.Config{Addrs: r.Servers, Nearest: r.Nearest, Token: r.token, Device: r.Device, RootCAs: x509.NewCertPool(), Transport: client.WebSocket}
	cfg.Heartbeat = 10 * time.Second // with the default, a busy test machine looks like a dead node
	cfg.RootCAs.AppendCertsFromPEM(ca)
	if r.Storage != "" {
		if cfg.Storage, err = client.NewFileStorage(r.Storage); err != nil {
			return err
		}
	}
	c, err := client.Dial(ctx, cfg)
	if err == nil {
		clients.Store(r.As, c)
	}
	return err
}

func (r *request) token(ctx context.Context) (string, error) {
	get, err := http.NewRequestWithContext(ctx, http.MethodGet, r.TokenURL, nil)
	if err != nil {
		return "", err
	}
	response, err := http.DefaultClient.Do(get)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return "", errors.New(response.Status)
	}
	token, err := io.ReadAll(response.Body)
	return string(token), err
}

func (r *request) send(ctx context.Context, c *client.Client) (client.Ack, error) {
	// A node rejects the zero value that stands for an unknown name.
	access, _ := client.ParseAccess(r.Access)
	role, _ := client.ParseRole(r.Role)
	switch room := c.Room(r.In); r.Do {
	case "create":
		return c.Create(ctx, r.In, access)
	case "send":
		return room.SendMessage(ctx, client.Message{Content: r.Content, Detail: &client.Detail{ReplyTo: r.ReplyTo, Thread: r.Thread, AlsoInRoom: r.AlsoInRoom, Mentions: r.Mentions}})
	case "edit":
		return room.Edit(ctx, r.Target, r.Content)
	case "delete":
		return room.Delete(ctx, r.Target)
	case "react":
		return room.React(ctx, r.Target, r.Key)
	case "unreact":
		return room.Unreact(ctx, r.Target, r.Key)
	case "join":
		return room.Join(ctx)
	case "leave":
		return room.Leave(ctx)
	case "invite":
		return room.Invite(ctx, r.Subject)
	case "kick":
		return room.Kick(ctx, r.Subject)
	case "ban":
		return room.Ban(ctx, r.Subject)
	case "setRole":
		return room.SetRole(ctx, r.Subject, role)
	case "publish":
		kind, err := client.ParseKind(r.Kind)
		if err != nil {
			return client.Ack{}, err
		}
		if kind == client.KindBan && r.Undo {
			return room.Unban(ctx, r.Subject)
		}
		return room.SendMessage(ctx, client.Message{Kind: kind, Content: r.Content, Detail: &client.Detail{Target: r.Target, Key: r.Key}})
	case "upload":
		file, err := room.Upload(ctx, r.Name, r.Mime, strings.NewReader(r.Data))
		if err != nil {
			return client.Ack{}, err
		}
		return room.SendMessage(ctx, client.Message{Content: r.Content, Detail: &client.Detail{Attachments: []client.File{file}}})
	case "openStream":
		w, err := c.OpenStream(ctx, client.Message{Room: r.In})
		if err != nil {
			return client.Ack{}, err
		}
		writers.Store(key{r.As, r.In, w.Seq()}, w)
		return w.Ack(), nil
	}
	return client.Ack{}, fmt.Errorf("unknown action %q", r.Do)
}

func (r *request) sendAll(ctx context.Context, c *client.Client) (any, error) {
	acks, errs := make([]object, len(r.Contents)), make([]error, len(r.Contents))
	var open sync.WaitGroup
	for i, content := range r.Contents {
		open.Add(1)
		c.Send(ctx, client.Message{Room: r.In, Content: content}, func(ack client.Ack, err error) {
			acks[i], errs[i] = object{"seq": ack.Seq}, err
			open.Done()
		})
	}
	r.write("item", object{"queued": true})
	open.Wait()
	return acks, errors.Join(errs...)
}

func (r *request) subscribe(ctx context.Context, room client.Room) error {
	options := []client.SubscribeOption{client.WithSignals(func(s client.Signals) { r.write("item", object{"typing": s.Typing}) })}
	if r.After != nil {
		options = append(options, client.After(*r.After))
	}
	s, err := room.Subscribe(ctx, options...)
	if err != nil {
		return err
	}
	subscriptions.Store(key{r.As, r.In, 0}, s)
	go func() {
		for e, err := range s.Events(ctx) {
			if err != nil {
				r.write("item", object{"ended": errorOf(err)})
			} else {
				r.write("item", object{"event": eventOf(e)})
			}
		}
	}()
	return nil
}

func (r *request) read(ctx context.Context, c *client.Client) (any, error) {
	var after uint64
	if r.After != nil {
		after = *r.After
	}
	switch r.Do {
	case "messages":
		in := client.Range{After: after, Before: r.Before, Newest: !r.Oldest, Thread: r.Thread, Pinned: r.Pinned, Limit: r.Limit}
		page, err := c.Room(r.In).History(ctx, in, client.Linearizable())
		return each(page.Events, eventOf), err
	case "events":
		page, err := c.History(ctx, r.In, after, r.Limit, client.Linearizable())
		return each(page.Events, eventOf), err
	case "conversations":
		list, _, err := c.Conversations(ctx, 0)
		return each(list, conversationOf), err
	case "explainSearch":
		found, err := c.Search(ctx, client.Search{Query: r.Query, Room: r.In})
		return object{"excluded": found.Excluded, "warnings": found.Warnings}, err
	case "search":
		found, err := c.Search(ctx, client.Search{Query: r.Query, Room: r.In})
		return each(found.Hits, func(hit client.SearchHit) object { return eventOf(hit.Event) }), err
	}
	profile, err := c.Profile(ctx, r.User)
	return object{"user": profile.User, "name": profile.Name}, err
}

func (r *request) readStream(ctx context.Context) (any, error) {
	s, err := load[*client.Subscription](&subscriptions, key{r.As, r.In, 0})
	if err != nil {
		return nil, err
	}
	var last client.StreamUpdate
	for last, err = range s.ReadStream(ctx, r.Seq) {
		if err == nil {
			r.write("item", object{"text": last.Text})
		}
	}
	return object{"text": last.Text, "state": last.State.String()}, err
}

func (r *request) writeStream(ctx context.Context) error {
	w, err := load[*client.StreamWriter](&writers, key{r.As, r.In, r.Seq})
	if err != nil {
		return err
	}
	if r.Do == "endStream" {
		return w.End(ctx, client.StreamEnd{})
	}
	_, err = w.WriteString(r.Text)
	return err
}
