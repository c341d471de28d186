package importer

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/jsonl"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/room"
)

// maxClockSkew is how far an event can be in the future. A room stores it with the current time.
const maxClockSkew = 10 * time.Minute

// event is one line of the file.
type event struct {
	client.Message // the planner sets the references in Detail
	position       jsonl.Position

	// The IDs of the source system: the event's own "seq", and those that it refers to.
	sourceID                      string
	replyTo, thread, target, upto string

	idPrefix    string   // from which the planner derives ID, if the line has no client_msg_id
	skip        string   // why the event cannot be imported; empty if it can
	unknownKeys []string // with a prefix if nested
	ofCluster   bool     // "edge-node export" has written the line
	stream      string   // the state of a streamed message, or of one of its edits

	number    uint64 // in the model of its room; 0 if the event does not change the model
	redundant bool   // the earlier lines already have its effect, like a join by the room's creator
	exclusive bool   // a create that fails if another event has created the room
}

// parseEvent converts a line. If the line is invalid, the event has the fields that were readable.
func parseEvent(object jsonl.Object, opts Options) (*event, error) {
	f := jsonl.NewFields(object)
	detail := f.Nested("detail")
	e := &event{sourceID: f.ID("seq")}
	e.Room, e.ID, e.Type = f.ID("room"), f.ID("client_msg_id"), f.Text("type")
	e.ActAs = cmp.Or(f.ID("user"), f.ID("from"))
	hasText := f.Has("text") || detail.Has("attachments")
	e.Content = f.Text("text")
	kindName := f.Text("kind")
	e.Kind = cmp.Or(parseName(f, "kind", kindName, client.ParseKind, kindNames), client.KindMessage)
	e.Access = parseName(f, "access", f.Text("access"), client.ParseAccess, "open, members, group, channel or live")
	gone := f.Bool("gone")
	e.ofCluster = f.Text("msg_id") != ""
	exported := e.ofCluster && detail.Has("sent_ms") // by "edge-node export", so the unit is known
	f.Take("fold")                                   // the result of later events
	format := jsonl.TimeFormat{Zone: opts.Zone, Millis: exported}
	millis := cmp.Or(detail.Time("sent_ms", format), f.Time("ts", format), f.Time("t", format))
	e.parseDetail(detail, opts.Zone)
	e.Detail.Sent = time.UnixMilli(millis)
	e.unknownKeys = slices.Concat(f.Unused(), detail.Unused(), e.unknownKeys)
	e.skip = e.skipReason(gone)
	if room.OfMesh(e.ActAs) { // only nodes can use their own user names
		e.ActAs = directory.SystemApp
	}
	if e.ID == "" { // derived from the content, so that a repeated import adds nothing
		sum := sha256.Sum256(fmt.Appendf(nil, "%d %s %s", millis, kindName, e.Content))
		e.idPrefix = fmt.Sprintf("import-%x", sum[:16])
	} else if len(e.ID) > room.NameBytes {
		e.ID = fmt.Sprintf("import-%x", sha256.Sum256([]byte(e.ID)))
	}
	if err := f.Err(); err != nil {
		return e, err
	}
	if key := e.missingKey(hasText || gone, millis); key != "" {
		return e, e.missingKeyError(key)
	}
	return e, checkTime(e.Detail.Sent, exported, opts.Now)
}

const (
	kindNames = "message, action, join, leave, create, edit, recall, react, pin, invite, kick, ban, mute, appoint, set or describe"
	roleNames = "owner, admin, moderator, member, invited or outsider"
)

// parseName converts the name of a kind, a room type or a role.
func parseName[T any](f jsonl.Fields, key, name string, parse func(string) (T, error), allowed string) (value T) {
	if name == "" {
		return value
	}
	value, err := parse(strings.ToLower(strings.TrimSpace(name)))
	if err != nil {
		f.Fail(key, fmt.Appendf(nil, "%q", name), "must be "+allowed)
	}
	return value
}

func (e *event) parseDetail(f jsonl.Fields, zone *time.Location) {
	e.replyTo, e.thread, e.target, e.upto = f.ID("reply_to"), f.ID("thread"), f.ID("target_seq"), f.ID("upto_seq")
	e.Detail = &client.Detail{
		Subject: f.ID("subject"), Key: f.ID("key"), Mentions: f.IDs("mentions"), Here: f.Bool("here"), Silent: f.Bool("silent"),
		Undo:     f.Bool("undo") && e.Kind != client.KindSet, // an erased setting is imported as unset
		Role:     parseName(f, "role", f.Text("role"), client.ParseRole, roleNames),
		Everyone: parseName(f, "everyone", f.Text("everyone"), client.ParseRole, roleNames),
		TTL:      time.Duration(f.Count("ttl_s", room.LongestTTL)) * time.Second,
	}
	if e.Kind == client.KindMessage || e.Kind == client.KindEdit { // only nodes write calls, so their text is imported
		e.Detail.Key = ""
	}
	e.Detail.AlsoInRoom = f.Bool("also_in_room")
	e.Detail.Visibility = parseName(f, "visibility", f.Text("visibility"), client.ParseHistoryVisibility, "all or joined")
	// "Forever" is often the year 9999, which would look like microseconds.
	if until := f.Time("until_ms", jsonl.TimeFormat{Zone: zone, Millis: true}); until >= jsonl.EarliestMillis/1000 && until < 1e11 {
		e.Detail.Until = time.Unix(until, 0)
	} else if until > 0 {
		e.Detail.Until = time.UnixMilli(until)
	}
	e.parseExtras(f, zone)
	e.stream = f.Nested("stream").Text("state")
	if e.Kind >= client.KindNews {
		f.Take("conversation")
		f.Take("thread_state")
	}
}

// skipReason recognizes the events of an export that have meaning only in their own cluster.
func (e *event) skipReason(gone bool) string {
	switch {
	case e.Kind >= client.KindNews && e.Kind != client.KindDescribe:
		return fmt.Sprintf("skipped: %v events cannot be imported", e.Kind)
	case e.Kind == client.KindRecall && (e.Detail.Undo || e.Detail.Key != ""):
		return "skipped: the recall erases reactions or settings, which the export no longer contains"
	case e.Kind == client.KindSet && e.Detail.Key == room.SettingHistory && e.Content != "" && e.Detail.Visibility == 0:
		return "skipped: without detail.visibility, the setting history_visibility had no effect"
	case e.Kind == client.KindJoin && e.ofCluster && e.ActAs == "":
		return "skipped: all users of the join are erased"
	case e.Kind == client.KindEdit && e.stream == client.StreamOpen.String():
		return "skipped: the edit only restarts a streamed message or updates its status"
	case gone && e.Kind > client.KindCreate && e.Kind != client.KindSet:
		return fmt.Sprintf("skipped: the content of the %v event is deleted", e.Kind)
	}
	return ""
}

// missingKey returns a required key that the line lacks.
func (e *event) missingKey(hasText bool, millis int64) string {
	is := func(first, last client.Kind) bool { return e.Kind >= first && e.Kind <= last }
	needsText := is(client.KindMessage, client.KindAction) || e.Kind == client.KindEdit
	switch {
	case e.Room == "":
		return "room"
	case e.skip != "":
		return ""
	case e.ActAs == "":
		return "user"
	case millis == 0:
		return "ts"
	case !hasText && needsText && e.Type == "":
		return "text"
	case !hasText && (needsText || e.Kind == client.KindSet) && len(e.unknownKeys) > 0:
		return "text" // it may be under an unknown key
	case e.Kind == client.KindCreate && e.Access == 0:
		return "access"
	case is(client.KindEdit, client.KindPin) && e.target == "":
		return "detail.target_seq"
	case (is(client.KindInvite, client.KindAppoint) || e.Kind == client.KindDescribe) && e.Detail.Subject == "":
		return "detail.subject"
	case e.Kind == client.KindAppoint && e.Detail.Role == 0:
		return "detail.role"
	case (e.Kind == client.KindReact || e.Kind == client.KindSet) && e.Detail.Key == "":
		return "detail.key"
	}
	return ""
}

func (e *event) missingKeyError(key string) error {
	for _, unknown := range e.unknownKeys {
		if intendedKey(unknown) == key {
			return fmt.Errorf("%s is missing: %s", key, keyAdvice(unknown))
		}
	}
	problem := key + " is missing"
	if key == "text" {
		problem += ` (write "text":"" for no text)`
	}
	if keys := e.unknownKeys; len(keys) > 0 {
		problem += fmt.Sprintf("; the line has the unknown keys %.40q", keys[:min(len(keys), 8)])
	}
	return errors.New(problem)
}

func checkTime(sent time.Time, exported bool, now time.Time) error {
	const check = "must be Unix seconds, milliseconds, microseconds or nanoseconds, or an RFC 3339 date"
	date := sent.UTC().Format(time.RFC3339)
	switch {
	case sent.UnixMilli() < jsonl.EarliestMillis && !exported && sent.UnixMilli() != 0:
		return fmt.Errorf("ts is the time %s, which is before 1980: %s", date, check)
	case sent.After(now.Add(maxClockSkew)) && !exported:
		return fmt.Errorf("ts is the time %s, which is in the future: check the time zone and the unit", date)
	}
	return nil
}
