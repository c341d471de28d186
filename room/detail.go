package room

import (
	"cmp"
	"encoding/binary"
	"reflect"
)

// Detail holds the optional fields of a command or event. Each Kind allows only some of them; the
// others must be zero.
type Detail struct {
	Target  uint64 // the seq of the message that is changed
	Upto    uint64 // the last seq of a range that starts at Target; 0 = only Target
	ReplyTo uint64 // the seq of the message that this one replies to
	Thread  uint64 // the seq of the root message of this message's thread

	Subject string // the user concerned; on a Message, Edit or Leave it needs Command.Rank Owner
	Role    Role   // the role that Appoint gives to Subject; in a Set, see SettingArchived
	Until   uint64 // Unix milliseconds: end of a Mute (0 = unmute), send time of a Later, time of a Seen
	Key     string // a reaction, the name of a setting, or the Command.Signer of a Later
	Undo    bool   // reverses the command: removes a reaction, a pin or a ban; in a Later, see Event.Unsent

	Mentions []string // the mentioned users, without duplicates
	Everyone Role     // also mentions all users with at least this role
	Here     bool     // Everyone is meant for online users; rooms do not track presence, so all are mentioned
	Silent   bool     // the message triggers no alerts
	TTL      uint64   // seconds after which the message is deleted

	Conversation *Conversation // in an inbox: the conversation that the event is about

	// Sent is the original time, in Unix milliseconds, of an event imported from another system.
	// Imported events trigger no notifications. Sent is not part of the payload hash.
	Sent uint64
	// ImportedAt is when the room stored an event that has Sent; see [Event.CommitTime]. In a command, any
	// value but 0 makes the room set it. It needs feature level 5, and is not part of the payload hash.
	ImportedAt uint64
	// FileTags identify the files of a message or an edit, also after its deletion. They are opaque to
	// this package, need feature level 5, and are not part of the payload hash.
	FileTags string

	Stream *Stream // of a streamed message, and of the edits that restart or end it

	Metadata    string   // the app's own data: a JSON object. An Edit without it keeps the message's.
	Attachments string   // a JSON array of Attachment
	Forward     *Forward // where a forwarded message comes from

	Visibility Visibility // in a Set of SettingHistory, the rule; in a Join, an exception to it; in an Invite, where the history starts

	AlsoInRoom   bool         // a thread reply is also a message of the room's timeline
	ThreadState  *ThreadState // in an inbox: the thread that the event is about
	ThreadCounts ThreadCounts // in an inbox: the counts of the room that the event is about

	Encrypted bool // in a Create: the group is end-to-end encrypted; in a Commit: the direct conversation is from now on
	MLS       *MLS // of the messages, edits and commits of such a room

	// Users are those whom a merged Join adds. Erased has the positions of the erased ones, one byte
	// each, and is not part of the payload hash. Both need feature level 8.
	Users  []string
	Erased string
}

// Limits of a Detail.
const (
	// MentionedUsers bounds the users that one message mentions.
	MentionedUsers = 50
	// KeyBytes limits the size of Detail.Key: a reaction, or the name of a setting.
	KeyBytes = 64
	// RangeEvents limits the number of events that one Recall or Expire covers.
	RangeEvents = 1000
	// LongestTTL is the maximum of Detail.TTL: ten years, in seconds.
	LongestTTL = 10 * 365 * 24 * 3600
	// FileTagsBytes limits Detail.FileTags.
	FileTagsBytes = 128
	// lastSeq is above all seqs: JSON carries no greater number exactly.
	lastSeq = 1 << 53
)

// field is the tag of a Detail field. The encoding has only the non-zero fields, in tag order: a
// tag byte, then a uvarint or a length-prefixed string. Each mention is a separate field.
type field byte

const (
	fieldTarget field = 1 + iota
	fieldUpto
	fieldReplyTo
	fieldThread
	fieldRole
	fieldUntil
	fieldUndo
	fieldEveryone
	fieldHere
	fieldSilent
	fieldTTL
	fieldSubject // this and all later fields are encoded as strings
	fieldKey
	fieldMention
	fieldConversation
	fieldSent // a number wrapped in a string
	fieldStream
	fieldMetadata
	fieldAttachments
	fieldForward
	fieldVisibility // a number wrapped in a string
	fieldImportedAt // a number wrapped in a string
	fieldFileTags
)

// numbers are the fields that are not strings.
type numbers [fieldSubject]uint64

func (d *Detail) numbers() numbers {
	return numbers{
		fieldTarget: d.Target, fieldUpto: d.Upto, fieldReplyTo: d.ReplyTo, fieldThread: d.Thread, fieldRole: uint64(d.Role), fieldUntil: d.Until,
		fieldUndo: oneIf(d.Undo), fieldEveryone: uint64(d.Everyone), fieldHere: oneIf(d.Here), fieldSilent: oneIf(d.Silent), fieldTTL: d.TTL,
	}
}

func (n *numbers) detail() *Detail {
	return &Detail{
		Target: n[fieldTarget], Upto: n[fieldUpto], ReplyTo: n[fieldReplyTo], Thread: n[fieldThread], Role: Role(n[fieldRole]), Until: n[fieldUntil],
		Undo: n[fieldUndo] == 1, Everyone: Role(n[fieldEveryone]), Here: n[fieldHere] == 1, Silent: n[fieldSilent] == 1, TTL: n[fieldTTL],
	}
}

// append appends the encoding of d to dst; that of nil is empty.
func (d *Detail) append(dst []byte) []byte {
	if d == nil {
		return dst
	}
	for f, n := range d.numbers() {
		if n != 0 {
			dst = binary.AppendUvarint(append(dst, byte(f)), n)
		}
	}
	if d.Subject != "" {
		dst = appendString(append(dst, byte(fieldSubject)), d.Subject)
	}
	if d.Key != "" {
		dst = appendString(append(dst, byte(fieldKey)), d.Key)
	}
	for _, user := range d.Mentions {
		dst = appendString(append(dst, byte(fieldMention)), user)
	}
	if d.Conversation != nil {
		dst = appendString(append(dst, byte(fieldConversation)), string(d.Conversation.append(nil)))
	}
	if d.Sent != 0 {
		dst = appendString(append(dst, byte(fieldSent)), string(binary.AppendUvarint(nil, d.Sent)))
	}
	if d.Stream != nil {
		dst = appendString(append(dst, byte(fieldStream)), string(d.Stream.append(nil)))
	}
	if d.Metadata != "" {
		dst = appendString(append(dst, byte(fieldMetadata)), d.Metadata)
	}
	if d.Attachments != "" {
		dst = appendString(append(dst, byte(fieldAttachments)), d.Attachments)
	}
	if d.Forward != nil {
		dst = appendString(append(dst, byte(fieldForward)), string(d.Forward.append(nil)))
	}
	if d.Visibility != 0 {
		dst = appendString(append(dst, byte(fieldVisibility)), string(binary.AppendUvarint(nil, uint64(d.Visibility))))
	}
	return d.appendJoinFields(d.appendMLSFields(d.appendThreadFields(d.appendNodeFields(dst))))
}

// decodeDetail decodes what append made. ok is false for any other input.
func decodeDetail(b string) (d *Detail, ok bool) {
	if b == "" {
		return nil, true
	}
	var n numbers
	var texts Detail
	for s := (scanner{rest: []byte(b)}); len(s.rest) > 0; {
		f := field(s.rest[0])
		s.rest = s.rest[1:]
		switch {
		case f < fieldSubject:
			n[f] = s.number()
		case f == fieldSubject:
			texts.Subject = s.text()
		case f == fieldKey:
			texts.Key = s.text()
		case f == fieldMention:
			texts.Mentions = append(texts.Mentions, s.text())
		case f == fieldConversation:
			texts.Conversation = decodeConversation(s.text())
		case f == fieldStream:
			texts.Stream = decodeStream(s.text())
		case f == fieldMetadata:
			texts.Metadata = s.text()
		case f == fieldAttachments:
			texts.Attachments = s.text()
		case f == fieldForward:
			texts.Forward = decodeForward(s.text())
		case f == fieldVisibility:
			value := scanner{rest: []byte(s.text())}
			texts.Visibility = Visibility(value.number())
		case f == fieldImportedAt:
			value := scanner{rest: []byte(s.text())}
			texts.ImportedAt = value.number()
		case f == fieldFileTags:
			texts.FileTags = s.text()
		case f == fieldEncrypted:
			texts.Encrypted = s.text() == ""
		case f == fieldMLS:
			texts.MLS = decodeMLS(s.text())
		case f == fieldUser:
			texts.Users = append(texts.Users, s.text())
		case f == fieldErased:
			texts.Erased = s.text()
		case f >= fieldAlsoInRoom:
			texts.decodeThreadField(f, s.text())
		default:
			sent := scanner{rest: []byte(s.text())}
			texts.Sent = sent.number()
		}
	}
	d = n.detail()
	d.Encrypted, d.MLS, d.Users, d.Erased = texts.Encrypted, texts.MLS, texts.Users, texts.Erased
	d.AlsoInRoom, d.ThreadState, d.ThreadCounts = texts.AlsoInRoom, texts.ThreadState, texts.ThreadCounts
	d.Visibility, d.ImportedAt, d.FileTags = texts.Visibility, texts.ImportedAt, texts.FileTags
	d.Subject, d.Key, d.Mentions, d.Conversation, d.Sent = texts.Subject, texts.Key, texts.Mentions, texts.Conversation, texts.Sent
	d.Stream, d.Metadata, d.Attachments, d.Forward = texts.Stream, texts.Metadata, texts.Attachments, texts.Forward
	return d, string(d.append(nil)) == b // accept only the canonical encoding
}

// withoutSent returns d without Sent and the fields that nodes add, or nil if it has no other field.
func (d *Detail) withoutSent() *Detail {
	if d = d.WithoutNodeFields(); !d.Imported() {
		return d
	}
	rest := *d
	rest.Sent = 0
	return rest.orNil()
}

// Imported reports whether d belongs to history imported from another system. d may be nil.
func (d *Detail) Imported() bool { return d != nil && d.Sent != 0 }

// fieldRule holds the Detail fields that a kind allows and requires, as bit sets.
type fieldRule struct{ optional, required uint32 }

func bits(all ...field) (set uint32) {
	for _, f := range all {
		set |= 1 << f
	}
	return set
}

// fieldRules has an entry for each kind that creates an event.
var fieldRules = [...]fieldRule{
	Message: {optional: messageFields | bits(fieldSubject, fieldStream, fieldForward, fieldKey, fieldFileTags, fieldMLS)}, Action: {optional: messageFields | bits(fieldForward, fieldFileTags)},
	Join:    {optional: bits(fieldVisibility, fieldUser, fieldErased)},
	Leave:   {optional: bits(fieldSubject)},
	Create:  {optional: bits(fieldEncrypted)},
	Edit:    {required: bits(fieldTarget), optional: bits(fieldEveryone, fieldHere, fieldMention, fieldSubject, fieldStream, fieldMetadata, fieldKey, fieldFileTags, fieldMLS)},
	Recall:  {required: bits(fieldTarget), optional: bits(fieldUpto, fieldSubject, fieldUndo, fieldKey)},
	React:   {required: bits(fieldTarget, fieldKey), optional: bits(fieldUndo)},
	Pin:     {required: bits(fieldTarget), optional: bits(fieldUndo)},
	Invite:  {required: bits(fieldSubject), optional: bits(fieldVisibility)},
	Kick:    {required: bits(fieldSubject)},
	Ban:     {required: bits(fieldSubject), optional: bits(fieldUndo, fieldSilent)},
	Mute:    {required: bits(fieldSubject), optional: bits(fieldUntil)},
	Appoint: {required: bits(fieldSubject, fieldRole)},
	Set:     {required: bits(fieldKey), optional: bits(fieldVisibility, fieldRole)},
	News:    {required: bits(fieldConversation), optional: bits(fieldSilent, fieldThreadCounts)},
	Mark:    {required: bits(fieldConversation, fieldKey), optional: bits(fieldThreadCounts)},
	Later:   {required: bits(fieldConversation, fieldUntil), optional: messageFields | bits(fieldKey, fieldTarget, fieldUndo)},
	Enter:   {required: bits(fieldKey, fieldSubject), optional: bits(fieldUndo)},
	Expire:  {required: bits(fieldTarget, fieldUpto)},
	Delete:  {},
	Seen:    {required: bits(fieldKey), optional: bits(fieldUntil)},

	Record:   {required: bits(fieldKey, fieldSubject), optional: bits(fieldTarget)},
	Describe: {required: bits(fieldSubject)},

	FollowThread: {required: bits(fieldTarget), optional: bits(fieldUndo)},
	ThreadUpdate: {required: bits(fieldThreadState), optional: bits(fieldSilent, fieldThreadCounts)},
	ReadThread:   {required: bits(fieldThreadState), optional: bits(fieldThreadCounts)},

	Commit: {optional: bits(fieldMLS, fieldEncrypted, fieldTarget, fieldUpto, fieldUndo)},
}

// messageFields are the optional fields of a message.
var messageFields = bits(fieldReplyTo, fieldThread, fieldEveryone, fieldHere, fieldSilent, fieldTTL, fieldMention, fieldMetadata, fieldAttachments, fieldAlsoInRoom)

// checkDetail validates c.Detail against the rule for c.Kind.
func (c *Command) checkDetail() *Refusal {
	has := uint32(0)
	for b := c.Detail.append(nil); len(b) > 0; {
		has |= 1 << b[0]
		n, size := binary.Uvarint(b[1:])
		if field(b[0]) >= fieldSubject {
			size += int(n)
		}
		b = b[1+size:]
	}
	if c.Detail.Imported() {
		has &^= bits(fieldImportedAt)
	}
	switch s := fieldRules[c.Kind]; {
	case c.Detail != nil && has == 0:
		return refuse(CodeBadRequest, "%v has an empty detail", c.Kind)
	case c.removed != "" && (c.Kind.isInboxState() || c.Kind == Later):
		return nil
	case c.removed != "" && c.Kind == React && has&^bits(fieldSent) == bits(fieldTarget):
	case c.removed != "" && c.Kind == Set && has&^bits(fieldSent) == bits(fieldKey, fieldUndo):
	case has&s.required != s.required:
		return refuse(CodeBadRequest, "%v is missing a required field, such as its target or subject", c.Kind)
	case has&^(s.optional|s.required) != 0 && (has&^(s.optional|s.required) != bits(fieldSent) || c.Kind > Set && c.Kind != Describe):
		return refuse(CodeBadRequest, "the %v event has a field that its kind does not allow", c.Kind)
	case !c.Kind.hasText() && (c.Type != "" || c.Content != "" && !c.hasKeptHash()):
		return refuse(CodeBadRequest, "%v must not have content", c.Kind)
	case has == 0:
		return nil
	case c.Kind == Later && !reflect.DeepEqual(c.Detail.Conversation, &Conversation{Room: c.Detail.Conversation.Room}):
		return refuse(CodeBadRequest, "%v must set only the room of its conversation", c.Kind)
	// A role in the room is not enough. A forward with an author comes from a node or a backend.
	case c.Kind <= Edit && c.Detail.Subject != "" && c.Rank < Owner && c.Detail.origin() == "":
		return refuse(CodeForbidden, "only a backend token can set the subject (a user) of a message")
	case c.Kind == Leave && c.Detail.Subject != "" && c.Detail.Subject+c.Type+c.Content != c.User:
		return refuse(CodeBadRequest, "invalid leave event for a user erasure: the subject must be the erased user, and the type and content must be empty")
	case c.erases():
		return c.Detail.wellFormedErasure()
	case c.Kind == Commit:
		return c.Detail.checkCommitFields(has)
	case c.Detail.Stream != nil:
		if r := c.wellFormedStream(); r != nil {
			return r
		}
	}
	return c.Detail.wellFormed()
}

func (d *Detail) wellFormed() *Refusal {
	switch {
	case max(d.Target, d.Upto, d.ReplyTo, d.Thread) >= lastSeq:
		return refuse(CodeBadRequest, "a seq in target_seq, upto_seq, reply_to or thread is too large")
	case d.Upto != 0 && (d.Upto < d.Target || d.Upto-d.Target >= RangeEvents):
		return refuse(CodeBadRequest, "invalid range: must be ascending and cover at most %d events", RangeEvents)
	case d.Role > Owner, d.Everyone > Owner:
		return refuse(CodeBadRequest, "unknown role: %v", max(d.Role, d.Everyone))
	case max(d.Until, d.Sent, d.ImportedAt) > maxTS:
		return refuse(CodeBadRequest, "time %d is out of range", max(d.Until, d.Sent, d.ImportedAt))
	case len(d.FileTags) > FileTagsBytes:
		return refuse(CodeTooLarge, "the file tags have %d bytes, the limit is %d", len(d.FileTags), FileTagsBytes)
	case d.TTL > LongestTTL:
		return refuse(CodeBadRequest, "ttl is %d s, the limit is %d", d.TTL, LongestTTL)
	case d.Here && d.Everyone == 0:
		return refuse(CodeBadRequest, "to mention online users (here), also set the field everyone")
	case len(d.Mentions) > MentionedUsers:
		return refuse(CodeTooLarge, "%d users are mentioned, the limit is %d", len(d.Mentions), MentionedUsers)
	}
	if d.Subject != "" {
		if r := checkName("subject", d.Subject, NameBytes); r != nil {
			return r
		}
	}
	if d.Key != "" {
		if r := checkName("key", d.Key, KeyBytes); r != nil {
			return r
		}
	}
	if d.Conversation != nil {
		if r := d.Conversation.wellFormed(); r != nil {
			return r
		}
	}
	seen := make(map[string]bool, len(d.Mentions))
	for _, user := range d.Mentions {
		if r := checkName("mentioned user", user, NameBytes); r != nil {
			return r
		}
		if seen[user] {
			return refuse(CodeBadRequest, "%s is mentioned twice", user)
		}
		seen[user] = true
	}
	return cmp.Or(d.wellFormedExtras(), d.wellFormedThread())
}
