package bots_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/feature/bot/llm/llmtest"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// botStep is a moment in an answer at which a fault strikes.
type botStep struct {
	name string
	tool string // the tool that the model calls first, if any
	// restarts says that the answer cannot end before the fault, so it needs a second attempt.
	restarts bool
	after    time.Duration // if set, the moment is this long after the question is sent
}

var botSteps = []botStep{
	{name: "before open"},
	{name: "while opening"},
	{name: "after open", restarts: true},
	{name: "mid-deltas", restarts: true},
	{name: "awaiting approval", tool: "order", restarts: true},
	{name: "in a tool call", tool: "order", restarts: true},
	{name: "in a tool call", tool: "save", restarts: true},
	{name: "after a tool call", tool: "order", restarts: true},
	{name: "before end"},
	{name: "before checkpoint"},
}

// botFault disturbs the leader of a room, and returns the function that repairs the cluster.
type botFault func(w *simcluster.BotWorld, room, leader string) (repair func())

var botFaults = map[string]botFault{
	"kill": func(w *simcluster.BotWorld, _, leader string) func() {
		w.Kill(leader, 50)
		return func() { w.Start(leader) }
	},
	// The old leader still reaches the model and the tools.
	"cut": func(w *simcluster.BotWorld, _, leader string) func() {
		var others []string
		for _, p := range w.Peers {
			if p.ID != leader {
				others = append(others, w.Host(p.ID))
			}
		}
		w.Net.Cut([]string{w.Host(leader)}, others)
		return w.Net.Heal
	},
	"move": func(w *simcluster.BotWorld, room, _ string) func() {
		var from uint32
		for group := range w.First().Holds("demo", room) {
			from = group
		}
		to := "fra"
		if g, _ := w.First().Directory().Group(from); g.Region == to {
			to = "iad"
		}
		if is, err := (&simcluster.Story{World: w.World}).MoveTo(room, to); err != nil || !is.Moved {
			w.T.Errorf("%s does not move to %s: %+v, %v", room, to, is, err)
		}
		return func() {}
	},
}

// Each trigger gets exactly one answer, whenever its leader is killed or cut off, or its room moves.
func TestBotAnswersExactlyOnce(t *testing.T) {
	t.Parallel()
	for name, fault := range botFaults {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				w := simcluster.NewBotWorld(t, "fra", "iad", "lhr")
				defer w.Close()
				w.PutBot(admin.Bot{Name: "helper", Tools: botTools})
				users := []*client.Client{w.User("alice", 0, 1, 2), w.User("bob", 1, 2, 0), w.User("carol", 2, 0, 1)}
				steps := slices.Clone(botSteps)
				for range simcluster.Rounds(0, 40) {
					after := time.Millisecond + rand.N(2*time.Second)
					steps = append(steps, botStep{name: "after " + after.String(), tool: []string{"", "order", "save"}[rand.N(3)], after: after})
				}
				var current struct {
					sync.Mutex
					trial *botTrial
				}
				get := func() *botTrial { current.Lock(); defer current.Unlock(); return current.trial }
				w.Model.Script = func(r llmtest.Request) llmtest.Reply { return get().reply(r) }
				w.OnTool = func() { get().reach("in a tool call") }
				for i, step := range steps {
					trial := &botTrial{w: w, step: step, room: fmt.Sprint("room-", i), reached: make(chan struct{}), struck: make(chan struct{})}
					current.Lock()
					current.trial = trial
					current.Unlock()
					trial.run(users, fault)
				}
			})
		})
	}
}

// botTrial is one question, with one fault at one step.
type botTrial struct {
	w    *simcluster.BotWorld
	step botStep
	room string

	once            sync.Once
	reached, struck chan struct{}
	running         sync.WaitGroup

	mu      sync.Mutex
	texts   []string
	readers []botReader
}

// reach holds its caller until the fault has struck, if name is the trial's step.
func (x *botTrial) reach(name string) {
	if name == x.step.name {
		x.once.Do(func() { close(x.reached) })
		<-x.struck
	}
}

// reply gives each request a text of its own, so that a mix of two attempts shows.
func (x *botTrial) reply(r llmtest.Request) llmtest.Reply {
	const words = 8
	x.reach("after open")
	if r.Messages[len(r.Messages)-1].Role == "tool" {
		x.reach("after a tool call")
	} else if x.step.tool != "" && strings.HasSuffix(r.Last(), "first") {
		return callTool(x.step.tool)
	}
	var text string
	for i := range words {
		text += fmt.Sprintf("r%dw%d ", r.N, i)
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.texts = append(x.texts, text)
	return llmtest.Reply{Text: text, Pace: 50 * time.Millisecond, OnDelta: func(i int) {
		switch i {
		case words / 2:
			x.reach("mid-deltas")
		case words - 1: // the end is proposed, and not yet committed
			x.running.Go(func() { time.Sleep(time.Millisecond); x.reach("before end") })
		}
	}}
}

// read follows the room as reader i. The asker also approves every tool call.
func (x *botTrial) read(ctx context.Context, i int, c *client.Client) {
	f, err := c.Follow(ctx, x.room, 0)
	ok(x.w.T, err)
	note := func(change func(*botReader)) { x.mu.Lock(); defer x.mu.Unlock(); change(&x.readers[i]) }
	x.running.Go(func() {
		defer f.Close()
		for e, err := f.Next(ctx); err == nil; e, err = f.Next(ctx) {
			note(func(r *botReader) { r.events = append(r.events, e) })
			switch {
			case e.StreamInfo() == nil:
			case e.Kind == client.KindMessage:
				x.running.Go(func() {
					for u, err := range f.ReadStream(ctx, e.Seq) {
						if err == nil {
							note(func(r *botReader) {
								r.views = append(r.views, botView{e.Seq, u.Attempt, u.Text, u.State != client.StreamOpen})
							})
						}
					}
				})
			case e.StreamInfo().State != client.StreamOpen:
				x.running.Go(func() { x.reach("before checkpoint") })
			case i == 0 && awaitsApproval(e):
				x.running.Go(func() {
					x.reach("awaiting approval")
					for ctx.Err() == nil && c.ApproveToolCall(ctx, x.room, e.Detail.Target, "c1", true) != nil {
						time.Sleep(100 * time.Millisecond)
					}
				})
			}
		}
	})
}

// leaderOf returns the leader of a room's group, once that is in the group's own region and stays there.
func leaderOf(w *simcluster.BotWorld, room string) string {
	w.T.Helper()
	for range 1800 {
		for id, r := range w.Nodes {
			for group, leader := range r.Node.Holds("demo", room) {
				if g, _ := r.Node.Directory().Group(group); leader == id && strings.HasPrefix(id, g.Region) {
					time.Sleep(time.Second) // its consumers start
					return id
				}
			}
		}
		time.Sleep(100 * time.Millisecond)
	}
	w.T.Fatalf("%s has no leader", room)
	return ""
}

// run asks two questions, so that the fault also finds one waiting, and checks the outcome.
func (x *botTrial) run(users []*client.Client, fault botFault) {
	w, t := x.w, x.w.T
	ctx, cancel := context.WithCancel(t.Context())
	defer x.running.Wait()
	defer cancel()
	w.Post(users[0], client.Message{Room: x.room, Content: "hello"})
	x.readers = make([]botReader, len(users))
	for i, c := range users {
		x.read(ctx, i, c)
	}
	leader, callsBefore := leaderOf(w, x.room), len(w.ToolCalls())

	x.watchOpening(ctx, leader)
	asked := make(chan []uint64, 1)
	x.running.Go(func() {
		ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
		defer cancel()
		var seqs []uint64
		for i, text := range []string{"@helper first", "@helper second"} {
			ack, err := users[i].Publish(ctx, client.Message{Room: x.room, Content: text})
			if seqs = append(seqs, ack.Seq); err != nil {
				t.Errorf("%+v: %v", x.step, err)
			}
		}
		asked <- seqs
	})
	select {
	case <-x.reached:
	case <-time.After(time.Minute):
		t.Errorf("the step %+v was not reached", x.step)
	}
	repair := fault(w, x.room, leader)
	if x.step.restarts { // a leader that is cut off gets its response only after it was replaced
		time.Sleep(time.Second)
	}
	close(x.struck)
	time.Sleep(8 * time.Second)
	repair()

	triggers := <-asked
	var problems []string
	for start := time.Now(); time.Since(start) < 2*time.Minute; {
		time.Sleep(4 * time.Second)
		x.mu.Lock()
		problems = checkAnswers(triggers, x.texts, x.readers)
		x.mu.Unlock()
		if len(problems) == 0 {
			break
		}
	}
	for _, p := range problems {
		t.Errorf("%+v: %s", x.step, p)
	}
	answer := w.AwaitReply(users[0], x.room, triggers[0], simcluster.HasEnded).StreamInfo()
	if x.step.restarts && answer.Attempt == 0 {
		t.Errorf("%+v: the fault did not interrupt the answer", x.step)
	}
	x.checkTool(w.ToolCalls()[callsBefore:], answer)
}

// watchOpening detects the steps that come before any request to the model.
func (x *botTrial) watchOpening(ctx context.Context, leader string) {
	w := x.w
	switch node := w.Nodes[leader].Node; x.step.name {
	case "before open": // the leader has the trigger, and has not committed it
		x.step.after = 2*time.Millisecond + w.Latency(netip.MustParseAddr(w.Host("fra-1")), netip.MustParseAddr(w.Host(leader)))
	case "while opening": // the leader has just committed the trigger
		x.running.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(time.Millisecond) {
				if page, _ := node.Parts.Router.Read(ctx, room.ID{App: "demo", Room: x.room}, &wire.History{}, wire.PageBytes); page.GetHeadSeq() > 1 {
					x.reach(x.step.name)
					return
				}
			}
		})
	}
	if x.step.after > 0 {
		x.running.Go(func() { time.Sleep(x.step.after); x.reach(x.step.name) })
	}
}

// checkTool demands at most one effect: one call, or repetitions with the same key if the tool allows them.
func (x *botTrial) checkTool(keys []string, answer *client.StreamInfo) {
	if x.step.tool == "" {
		return
	}
	if x.step.tool == "save" {
		keys = slices.Compact(keys)
	}
	calls, status := answer.BotData().Tools, "done"
	if x.step.tool == "order" && x.step.name == "in a tool call" {
		status = "unknown"
	}
	if len(keys) > 1 || x.step.after == 0 && (len(keys) != 1 || len(calls) != 1 || calls[0].Status != status) {
		x.w.T.Errorf("%+v: the tool was called with the keys %q, and the answer has %+v", x.step, keys, calls)
	}
}
