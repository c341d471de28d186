package messenger

import (
	"context"
	"slices"
	"time"

	"github.com/starling-im/starling/client"
)

const (
	// During a broadcast, a direct message goes to the next of directRecipients at each directInterval.
	directRecipients = 50
	directInterval   = 200 * time.Millisecond
)

// BroadcastResult has the times from a send to its pushes.
type BroadcastResult struct {
	Channel Latency `json:"channel"`
	Direct  Latency `json:"direct"`
}

// Broadcast sends one message to a channel of cfg.Devices offline members, each with a device and
// the level "all", and direct messages to other users until it has reached them all. Of the other
// fields of cfg, it uses Dial, Progress and Name.
func Broadcast(ctx context.Context, cfg Config) (result BroadcastResult, err error) {
	r := start(ctx, Config{Dial: cfg.Dial, Progress: cfg.Progress, Name: cfg.Name, Users: 1 + cfg.Devices + directRecipients})
	defer r.Close()
	channel := &room{id: "bench/" + r.uuid(), access: client.AccessChannel, members: r.users[:1+cfg.Devices]}
	owner, timed := r.users[0], timedDevices{}
	var directs []*room
	for i, u := range r.users[1:] {
		rm := channel
		if i >= cfg.Devices {
			rm = &room{id: client.DirectRoom(owner.id, u.id), access: client.AccessDirect, members: []*user{owner, u}}
			directs = append(directs, rm)
		}
		u.rooms, timed[u.id] = []*room{rm}, map[string]*receiver{rm.id: rm.addReceiver(pathPush, u)}
	}
	r.step("populating", func() {
		r.populate(append([]*room{channel}, directs...))
		r.checkUnread(r.population) // waits for the joins to reach the inboxes
		r.forEach(channel.members[1:], func(_ int, u *user, backend *client.Client) {
			m := client.Marking(u.id, client.MarkNotify, client.Conversation{Room: channel.id, Notify: client.NotifyAll})
			m.ActAs = u.id
			_, err := backend.Publish(r.ctx, m)
			r.failed("set a notification level", err)
		})
	})
	r.step("registering devices", func() { r.registerDevices(r.users[1:], timed) })
	timePushes := func(sent []*message) Latency { return summarize(histogramOf(r.await(sent, pathPush))) }
	r.step("counting", func() {
		m := r.send(r.backends[0], channel.addMessage(owner, r.now()))
		var beside []*message
		for more := true; more; {
			beside = append(beside, r.send(r.backends[1], directs[len(beside)%len(directs)].addMessage(owner, r.now())))
			more = r.pause(directInterval) && r.now() < m.due+r.settleTimeout() && slices.Contains(m.delays(pathPush, nil), pending)
		}
		result = BroadcastResult{timePushes([]*message{m}), timePushes(beside)}
	})
	return result, context.Cause(r.ctx)
}
