package room

import (
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/txtar"
)

// The protocol reference's table of kinds must match the rules, and its descriptions the schema.
func TestProtocolReferenceMatchesRules(t *testing.T) {
	const file = "../docs/reference/protocol.md"
	page, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	schema, err := os.ReadFile("../wire/im.proto")
	if err != nil {
		t.Fatal(err)
	}
	const begins, ends = "-update -->\n", "<!-- end of the table -->"
	before, rest, ok := strings.Cut(string(page), begins)
	_, after, ends2 := strings.Cut(rest, ends)
	if !ok || !ends2 {
		t.Fatal("the page lacks the markers of the table")
	}
	want := before + begins + catalogue(t, string(schema)) + ends + after
	if want == string(page) {
		return
	}
	if !*update {
		t.Fatalf("%s is out of date: regenerate it with -update", file)
	}
	if err := os.WriteFile(file, []byte(want), 0o644); err != nil {
		t.Fatal(err)
	}
}

var fieldNames = [...]string{
	fieldTarget: "target_seq", fieldUpto: "upto_seq", fieldReplyTo: "reply_to", fieldThread: "thread", fieldRole: "role", fieldUntil: "until_ms",
	fieldUndo: "undo", fieldSilent: "silent", fieldTTL: "ttl_s", fieldSubject: "subject", fieldKey: "key", fieldMention: "mentions", fieldConversation: "conversation",
	fieldStream: "stream", fieldMetadata: "metadata", fieldAttachments: "attachments", fieldForward: "forward",
	fieldAlsoInRoom: "also_in_room", fieldThreadState: "thread_state", fieldVisibility: "visibility", fieldEncrypted: "encrypted", fieldMLS: "mls",
	fieldUser: "users",
}

func catalogue(t *testing.T, schema string) string {
	t.Helper()
	var b strings.Builder
	b.WriteString("\n| `Kind` | Description | `detail` |")
	for access := Open; access <= Inbox; access++ {
		fmt.Fprintf(&b, " %v |", access)
	}
	b.WriteString("\n|---|---|---|" + strings.Repeat("---|", int(Inbox)) + "\n| read | | |")
	roles(&b, Reading)
	b.WriteString("| mention everyone | | |")
	roles(&b, Calling)
	for k := Message; k < kinds; k++ {
		name := "KIND_" + strings.ToUpper(k.String())
		m := regexp.MustCompile(`((?:  //[^\n]*\n)+)  ` + name + ` = `).FindStringSubmatch(schema)
		if m == nil {
			t.Fatalf("%s has no comment in the schema", name)
		}
		says := strings.TrimSpace(strings.ReplaceAll(m[1], "  // ", " "))
		if k == Record { // the schema names only some collections
			says = regexp.MustCompile(`\([^)]*\)`).ReplaceAllString(says, "("+strings.Join(slices.Sorted(maps.Keys(recordLimits)), ", ")+")")
		}
		var fields []string
		for f, name := range fieldNames {
			switch bit := uint32(1) << f; {
			case name != "" && fieldRules[k].required&bit != 0:
				fields = append(fields, "**`"+name+"`**")
			case name != "" && fieldRules[k].optional&bit != 0:
				fields = append(fields, "`"+name+"`")
			}
		}
		fmt.Fprintf(&b, "| `%s` | %s | %s |", name, strings.Join(strings.Fields(says), " "), strings.Join(fields, ", "))
		if k == Create {
			b.WriteString(strings.Repeat(" – |", int(Inbox)) + "\n")
			continue
		}
		roles(&b, k)
	}
	b.WriteString("\n" + bounds(t) + "\n")
	return b.String()
}

// limits describes the limits that are specific to each kind.
var limits = map[Kind]string{
	Message: fmt.Sprintf("%d mentioned users; TTL of up to %d years; %d KiB of metadata; %d attachments; %d KiB in all", MentionedUsers, LongestTTL/365/24/3600, MetadataBytes>>10, MaxAttachments, MessageBytes>>10),
	Edit:    fmt.Sprintf("%s per message, of which the last %d are retained; %d mentioned users; %d attempts per stream", thousands(EditsOfMessage), EditsKept, MentionedUsers, MaxStreamAttempts),
	Recall:  fmt.Sprintf("%s events", thousands(RangeEvents)),
	React:   fmt.Sprintf("%d distinct reactions per message, each up to %d bytes", ReactionsOfMessage, KeyBytes),
	Pin:     fmt.Sprintf("%d per room", PinsOfRoom),
	Set:     fmt.Sprintf("%d per room; a name of %d bytes, a value of %d KiB", SettingsOfRoom, KeyBytes, SettingBytes>>10),
	Mark:    fmt.Sprintf("%d hidden ranges per conversation", HiddenRanges),
	Later:   fmt.Sprintf("%d per inbox, %d days ahead; otherwise as for a message", LaterKept, maxScheduleSeconds/24/3600),
	Expire:  fmt.Sprintf("%s events", thousands(RangeEvents)),

	Record:   fmt.Sprintf("%s blocked users, %d devices and %d sign-ins per inbox", thousands(MaxBlocks), MaxDevices, MaxSignIns),
	Describe: fmt.Sprintf("%d KiB", MetadataBytes>>10),

	FollowThread: fmt.Sprintf("the latest %s threads per inbox", thousands(MaxFollowedThreads)),
	Commit:       fmt.Sprintf("%d devices per room, %d added per commit; see [encrypted rooms](#encrypted-rooms) for the errors", MaxMLSDevices, maxAddedDevices),
}

func thousands(n int) string { return fmt.Sprintf("%d,%03d", n/1000, n%1000) }

// bounds returns the table of limits, with the error codes that occur in the transcripts and in otherRefusals.
func bounds(t *testing.T) string {
	t.Helper()
	codes := map[Kind]map[string]bool{}
	eachTranscript(t, func(_ string, a *txtar.Archive) {
		for _, f := range a.Files {
			s := newFixture()
			s.codes = codes
			s.play(t, string(f.Data))
		}
	})
	otherRefusals(t, codes)
	var b strings.Builder
	fmt.Fprintf(&b, "Any command can fail with `bad_request`, `too_large` (text over %d KiB), `not_found`, `deleted`, `forbidden`, `not_member`, ", ContentBytes>>10)
	b.WriteString("`conflict` (reused `client_msg_id`) or `too_old` ([imports](../guide/migration.md)). Actions have the same limits and errors as messages.\n\n")
	b.WriteString("| `Kind` | Limits | Additional errors |\n|---|---|---|\n")
	for k := Message; k < kinds; k++ {
		all := slices.Sorted(maps.Keys(codes[k]))
		if limits[k] != "" || len(all) > 0 {
			fmt.Fprintf(&b, "| `KIND_%s` | %s | %s |\n", strings.ToUpper(k.String()), limits[k], strings.Join(all, ", "))
		}
	}
	return b.String()
}

// otherRefusals adds the codes that no transcript shows.
func otherRefusals(t *testing.T, codes map[Kind]map[string]bool) {
	t.Helper()
	s := newFixture()
	s.codes = codes
	s.play(t, "> create ann 1 group\n> msg ann 2 hi\n> invite ann 3 bob\n> join bob 1\n> mute ann 4 bob 9000\n> set ann 5 needs.read outsider\n")
	s.send(Command{ID: s.id, User: "bob", ClientMsgID: "2", Kind: Describe, Content: "{}", Detail: &Detail{Subject: "bob"}})
	s.rank = Owner
	s.do(t, "add cy 1 joined")
	sent := 0
	send := func(room string, k Kind, content string, d Detail) {
		sent++
		s.send(Command{ID: ID{s.id.App, room}, User: "ann", ClientMsgID: fmt.Sprint("m", sent), Kind: k, Content: content, Detail: &d})
	}
	send(s.id.Room, Edit, "no stream", Detail{Target: 2, Stream: &Stream{State: StreamDone}})
	send(s.id.Room, FollowThread, "", Detail{Target: 99})
	for i, name := range []string{"first", "second"} {
		send(DirectID("ann", "bob"), Message, name, Detail{Key: CallStarted})
		send(InboxID("ann"), Enter, "", Detail{Key: "phone", Subject: name, Undo: i > 0})
		s.send(PutRecord(s.id.App, "ann", RecordHome, name, "fra"))
	}
	s.send(PutRecord(s.id.App, "ann", RecordHome, "first", "sin").IfVersion(0))
	_, r := parseAttachments("[" + strings.Repeat("{},", MaxAttachments) + "{}]") // checked before replication
	codes[Message]["`"+r.Code+"`"] = true
}

// refused records the code of a refusal, unless any command can fail with it.
func (s *fixture) refused(r *Refusal) {
	c, _ := DecodeCommand(s.last)
	common := []string{CodeBadRequest, CodeTooLarge, CodeForbidden, CodeNotMember, CodeTooOld, CodeMoved, CodeStale, CodeDeleted}
	if c.Kind >= kinds || slices.Contains(common, r.Code) || r.Message == refuseMissing(c.ID).Message || strings.HasPrefix(r.Message, "client_msg_id") {
		return
	}
	kind := c.Kind
	if kind == Action {
		kind = Message
	}
	if s.codes[kind] == nil {
		s.codes[kind] = map[string]bool{}
	}
	s.codes[kind]["`"+r.Code+"`"] = true
}

// roles writes the minimum role for k in each room type.
func roles(b *strings.Builder, k Kind) {
	for access := Open; access <= Inbox; access++ {
		s := State{Access: access}
		need := s.Needs(k).String()
		if s.Needs(k) == nobody {
			need = "–"
		}
		fmt.Fprintf(b, " %s |", need)
	}
	b.WriteString("\n")
}
