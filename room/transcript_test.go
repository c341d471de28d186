package room

import (
	"encoding/hex"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/tools/txtar"
)

var update = flag.Bool("update", false, "rewrite the expected output")

// TestTranscripts plays the commands in testdata/*.txtar, the lines that begin
// with ">", and compares what happens with the lines below each.
func TestTranscripts(t *testing.T) {
	eachTranscript(t, func(file string, archive *txtar.Archive) {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txtar"), func(t *testing.T) {
			for i, f := range archive.Files {
				got := newFixture().play(t, string(f.Data))
				if got != string(f.Data) && !*update {
					t.Errorf("%s has changed (see with -update and git diff); got:\n%s", f.Name, got)
				}
				archive.Files[i].Data = []byte(got)
			}
			if *update {
				if err := os.WriteFile(file, txtar.Format(archive), 0o644); err != nil {
					t.Fatal(err)
				}
			}
		})
	})
}

func eachTranscript(t *testing.T, do func(file string, a *txtar.Archive)) {
	t.Helper()
	files, err := filepath.Glob("testdata/*.txtar")
	if err != nil || len(files) == 0 {
		t.Fatal("no transcripts", err)
	}
	for _, file := range files {
		archive, err := txtar.ParseFile(file)
		if err != nil {
			t.Fatal(err)
		}
		do(file, archive)
	}
}

// testGroup is a group with one replica.
type testGroup struct {
	group   uint32
	store   *memory
	machine *Machine
}

func newTestGroup(group uint32) testGroup {
	return testGroup{group, newMemory(), NewMachine(Config{Encode: encodeJSON, Decode: parseJSON, Group: group})}
}

// fixture is a set of groups, with the current group, room and defaults for the next command.
type fixture struct {
	testGroup
	groups    map[uint32]testGroup
	now       int64
	id        ID
	access    Access
	placement uint64 // the placement that sends carry
	rank      Role
	within    uint32
	sent      uint64
	owes      bool
	last      []byte                   // the last command, for retry
	codes     map[Kind]map[string]bool // the refusal codes seen, by kind
}

func newFixture() *fixture {
	return &fixture{testGroup: newTestGroup(5), groups: map[uint32]testGroup{}, now: 1000, id: ID{"acme", "lobby"}, access: Open, codes: map[Kind]map[string]bool{}}
}

func (s *fixture) play(t *testing.T, script string) string {
	var out strings.Builder
	for line := range strings.Lines(script) {
		line = strings.TrimSuffix(line, "\n")
		command, ok := strings.CutPrefix(line, "> ")
		if !ok {
			if line == "" || strings.HasPrefix(line, "#") {
				out.WriteString(line + "\n")
			}
			continue
		}
		out.WriteString(line + "\n")
		for _, r := range s.do(t, command) {
			out.WriteString("  " + r + "\n")
		}
		for _, room := range List(s.store, s.id.App, "", 100) {
			if err := Check(s.store, room.ID); err != nil {
				t.Errorf("after %q: %v", line, err)
			}
		}
		if n := uint64(len(Gone(s.store, ID{}, 100))); readPlacement(s.store).elsewhere != n {
			t.Errorf("after %q: %d rooms are elsewhere, and %d are counted", line, n, readPlacement(s.store).elsewhere)
		}
	}
	return out.String()
}

func number(text string) uint64 {
	n, _ := strconv.ParseUint(text, 10, 64)
	return n
}

func accessOf(name string) Access { return Access(max(0, slices.Index(accessNames[:], name))) }

var kindOf = map[string]Kind{"msg": Message, "action": Action, "join": Join, "leave": Leave, "create": Create, "delete": Delete}

// do runs one line of a transcript. ID is a client_msg_id. These lines set defaults for later ones:
//
//	at MS                         the log's time
//	room ROOM, app APP
//	group GROUP                   initially 5
//	access open|none, rank ROLE, within SECONDS, owes true|false
//	sent MS                       Detail.Sent; 0 = not imported
//	by PLACEMENT|exists|stay N    Command.Placement
//
// These apply commands:
//
//	msg|action|join|leave USER ID [TEXT…]
//	create USER ID ACCESS, delete USER ID
//	edit|react|unreact|pin|unpin|reply|thread USER ID SEQ [TEXT…]
//	recall|expire USER ID SEQ [UPTO]
//	erase USER ID UPTO SUBJECT    deletes the subject's messages
//	erasing USER, leaving USER [MS]  the commands of Erasing and Leaving
//	invite|kick|ban|unban USER ID SUBJECT
//	mute USER ID SUBJECT [UNTIL], appoint USER ID SUBJECT ROLE, set USER ID NAME [VALUE]
//	mention USER ID USER,… TEXT, about USER ID SUBJECT TEXT
//	call USER ID ROLE TEXT        mentions a role
//	call-in USER ID SEQ TEXT      an edit that mentions all members
//	keyed USER ID KEY [SEQ]       starts a call, or changes its state
//	mark USER ROOM KEY [VALUE]    the value of read is a seq, and of hidden SEQ-SEQ
//	seen USER VISIBILITY [MS]
//	later USER ID MS ROOM TEXT    schedules a message
//	tell                          delivers pending inbox updates
//	retry                         repeats the last command
//	times N COMMAND               replaces # with 1 to N, and prints the last result
//	claim, elsewhere GROUP, renew EPOCH, depart GROUP
//	adopt GROUP [LIMIT]           imports the next events from that group
//	arrive GROUP [EPOCH]          with the room's final state in that group
//	forget-here, remove, clear    one Forget, Remove or RemoveApp
//	deliver AFTER [HOOK SEQ]…     advances the webhook backlog
//	raw HEX                       any bytes
//	chatter N                     sends N messages
//
// The line forget resets the machine's caches. These print state:
//
//	history USER [AFTER BEFORE LIMIT [newest]], under SEQ USER (a thread)
//	inbox USER [pinned], presence USER, read AFTER
//	state, epoch, rooms, members, transits, owed, due, calls
func (s *fixture) do(t *testing.T, line string) []string {
	verb, rest, _ := strings.Cut(line, " ")
	switch verb {
	case "at":
		s.now, _ = strconv.ParseInt(rest, 10, 64)
	case "room", "app":
		*map[string]*string{"room": &s.id.Room, "app": &s.id.App}[verb] = rest
	case "access":
		s.access = accessOf(rest)
	case "msg", "action", "join", "leave", "create", "delete":
		w := strings.SplitN(rest, " ", 3)
		w = append(w, make([]string, 3-len(w))...)
		c := Command{ID: s.id, User: w[0], ClientMsgID: w[1], Content: w[2], Kind: kindOf[verb], Access: s.access, Placement: s.placement}
		if c.Kind == Create {
			c.Access, c.Content = accessOf(w[2]), ""
		}
		return s.send(c)
	case "rank":
		s.rank = parseRole(rest)
	case "owes":
		s.owes = rest == "true"
	case "within":
		s.within = uint32(number(rest))
	case "sent":
		s.sent = number(rest)
	case "expire", "erase", "edit", "recall", "react", "unreact", "pin", "unpin", "reply", "thread", "mention", "call", "call-in", "about", "invite", "kick", "ban", "unban", "mute", "appoint", "set":
		return s.send(s.changeCommand(verb, strings.SplitN(rest, " ", 4)))
	case "visibility", "add":
		return s.sendVisibility(verb, rest)
	case "archive", "if-private":
		return s.sendChannelSetting(verb, rest)
	case "keyed":
		return s.sendCall(rest)
	case "tell":
		return s.updateInboxes(t)
	case "erasing":
		return s.erasing(rest)
	case "leaving":
		return s.leaving(strings.Fields(rest))
	case "later":
		return s.send(scheduleCommand(s.id, strings.SplitN(rest, " ", 5)))
	case "mark":
		return s.send(s.markCommand(strings.SplitN(rest, " ", 4)))
	case "seen":
		return s.send(s.seenCommand(strings.Fields(rest)))
	case "by":
		s.placement = placementOf(rest)
	case "retry":
		return s.apply()
	case "times":
		return s.times(t, rest)
	case "group":
		s.switchGroup(uint32(number(rest)))
	case "clear", "claim", "elsewhere", "redirect", "renew", "adopt", "depart", "arrive", "forget-here", "remove", "deliver":
		s.last = s.internalCommand(t, verb, strings.Fields(rest)).Append(nil)
		return s.apply()
	case "raw":
		return s.sendRaw(t, rest)
	case "chatter":
		s.sendMany(rest)
	case "forget":
		s.machine.Reset()
	default:
		return s.show(t, verb, rest)
	}
	return nil
}

func (s *fixture) sendRaw(t *testing.T, text string) []string {
	b, err := hex.DecodeString(strings.ReplaceAll(text, " ", ""))
	if err != nil {
		t.Fatal(err)
	}
	s.last = b
	return s.apply()
}

// switchGroup directs later commands to another group.
func (s *fixture) switchGroup(group uint32) {
	s.groups[s.group] = s.testGroup
	if _, ok := s.groups[group]; !ok {
		s.groups[group] = newTestGroup(group)
	}
	s.testGroup = s.groups[group]
}

func placementOf(text string) uint64 {
	stay, knows := strings.CutPrefix(text, "stay ")
	n, _ := strconv.ParseUint(stay, 10, 64)
	if knows || text == "exists" {
		return Staying(uint32(n))
	}
	return n
}

func (s *fixture) times(t *testing.T, line string) (last []string) {
	times, each, _ := strings.Cut(line, " ")
	for n := range number(times) {
		last = s.do(t, strings.ReplaceAll(each, "#", fmt.Sprint(n+1)))
	}
	return last
}

func (s *fixture) send(c Command) []string {
	c.Rank, c.Within, c.Owed = s.rank, s.within, s.owes
	if s.sent > 0 {
		d := Detail{}
		if c.Detail != nil {
			d = *c.Detail
		}
		d.Sent, c.Detail = s.sent, &d
	}
	s.last = c.Append(nil)
	return s.apply()
}

func (s *fixture) sendMany(n string) {
	messages, _ := strconv.Atoi(n)
	for k := range messages {
		s.machine.Apply(s.store, s.now, [][]byte{messageCommand(s.id, "bot", fmt.Sprint(k), "").Append(nil)})
	}
	s.machine.Take()
}

func (s *fixture) apply() (out []string) {
	results, stop := applyOrStop(s.machine, s.store, s.now, s.last)
	if stop != nil {
		return []string{"stopped by " + stop.Error()}
	}
	r := results[0].(Result)
	switch {
	case r.Refusal != nil:
		out = append(out, "refused "+r.Refusal.Error())
		s.refused(r.Refusal)
	case r.Ack.Seq == 0:
		out = append(out, "ack of seq 0")
	case r.Ack.Duplicate:
		out = append(out, fmt.Sprintf("duplicate of seq %d at %d", r.Ack.Seq, r.Ack.TS))
	default:
		out = append(out, fmt.Sprintf("seq %d at %d", r.Ack.Seq, r.Ack.TS))
	}
	if r.Ack.Epoch > 1 {
		out[0] += fmt.Sprintf(", epoch %d", r.Ack.Epoch)
	}
	if s.machine.Renewed() {
		out = append(out, "renewed")
	}
	for _, id := range s.machine.Turned() {
		out = append(out, fmt.Sprintf("%s arrives or departs", id.Room))
	}
	for _, p := range s.machine.Take() {
		if p.Seq != r.Ack.Seq || p.ID != s.id && s.id.App == p.ID.App && s.id.Room == p.ID.Room {
			out = append(out, fmt.Sprintf("published %v seq %d instead", p.ID, p.Seq))
		}
	}
	return out
}

func (s *fixture) show(t *testing.T, verb, rest string) (out []string) {
	switch verb {
	case "read":
		after, err := strconv.ParseUint(rest, 10, 64)
		if err != nil {
			t.Fatal(err)
		}
		for _, b := range Read(s.store, s.id, after, 100, 1<<20) {
			e := decodeJSON(t, b)
			out = append(out, fmt.Sprintf("%d %s %s: %s", e.Seq, e.User, e.Kind, e.Content))
		}
	case "state":
		st, is, ok := find(s.store, s.id)
		if !ok {
			return []string{"no such room"}
		}
		if is != present {
			out = append(out, [...]string{arriving: "on its way here", departed: "has left", abandoned: "was on its way here"}[is])
		}
		out = append(out, fmt.Sprintf("%s, epoch %d, head %d, at %d, members %d", st.Access, st.Epoch, st.Head, st.TS, st.Members))
	case "rooms":
		for _, r := range List(s.store, s.id.App, "", 100) {
			out = append(out, fmt.Sprintf("%s head %d", r.ID.Room, r.State.Head))
		}
		out = append(out, fmt.Sprintf("%d in the group", CountRooms(s.store)))
	case "transits":
		for _, t := range Transits(s.store, 10) {
			to := fmt.Sprintf("to %d", t.To)
			if Arriving(s.store, t.ID) {
				to = "on its way here"
			}
			out = append(out, fmt.Sprintf("%s, head %d, %s", t.ID.Room, t.State.Head, to))
		}
	case "calls":
		return s.openCalls()
	case "owed":
		return formatBacklogs(s.store)
	case "epoch":
		out = append(out, fmt.Sprintf("epoch %d", Epoch(s.store, s.id)))
	case "members":
		prefix := appendKey(nil, tableMember, s.id)
		s.store.Scan(prefix, prefixEnd(prefix), func(key, value []byte) bool {
			out = append(out, string(key[len(prefix):])+must(decodeStanding(value)).summary())
			return true
		})
	case "due":
		due, _ := ListDue(s.store, parseJSON, nil, s.now, 10, func(ID, uint64) bool { return false })
		for _, d := range due {
			c := d.Command()
			out = append(out, fmt.Sprintf("%s to %s: %s", c.User, c.ID.Room, c.Content))
		}
	case "inbox":
		return s.inbox(rest)
	case "presence":
		return s.presence(t, rest)
	case "history", "under":
		return s.history(verb, strings.Fields(rest))
	default:
		t.Fatalf("unknown command %q", verb)
	}
	return out
}

func codeOf(r *Refusal) string {
	if r == nil {
		return ""
	}
	if !errors.Is(r, &Refusal{Code: r.Code}) || errors.Is(r, os.ErrNotExist) {
		return "not itself"
	}
	return r.Code
}
