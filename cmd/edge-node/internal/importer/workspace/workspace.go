// Package workspace holds the users, channels and messages of another chat system, whatever its
// export format. Exports are not in time order, so messages wait in a temporary file.
package workspace

import (
	"bufio"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"time"
)

// The limits of one export.
const (
	MaxUsers       = 1_000_000
	MaxChannels    = 1_000_000
	MaxMemberships = 20_000_000
	MaxMessages    = 20_000_000
	MaxSpoolBytes  = 16 << 30
	// MaxRecordBytes limits one JSON value. A Mattermost post includes its replies.
	MaxRecordBytes = 32 << 20
)

// User is an account of the other system.
type User struct {
	Key                     string // how the export refers to the user
	Username, Email, Name   string
	Deactivated, Bot, Guest bool
	Avatar                  string // a URL
	Integration             string // the key of the bot that posts under this name
}

// Kind says who can read a channel.
type Kind int

// The kinds of channels. The zero value is the safe one.
const (
	Private      Kind = iota
	Public            // all users
	Conversation      // direct or group messages
)

// Channel is a channel or a conversation. Users are given by their keys.
type Channel struct {
	Key, Name             string // a conversation needs no name
	Title, Topic, Purpose string
	Kind                  Kind
	Created               int64 // Unix microseconds; 0 if unknown
	Undated               bool  // Finish has estimated Created
	Archived              bool
	Members, Admins       []string
	FormerNames           []string
	Deleted               map[int64]bool // the times of the messages whose deletion the export records

	index []entry
	roots map[int64]bool
}

type entry struct{ time, key, offset, size int64 }

// Message is a message in its last state.
type Message struct {
	Time       int64      `json:"-"` // Unix microseconds
	Key        int64      `json:"-"` // unique in the channel
	Parent     int64      `json:"p,omitzero"`
	User       string     `json:"u"`
	Text       string     `json:"t"` // in the other system's markup
	Action     bool       `json:"a,omitzero"`
	AlsoInRoom bool       `json:"b,omitzero"`
	Pinned     bool       `json:"i,omitzero"`
	Tombstone  bool       `json:"d,omitzero"` // it stands for a thread's deleted first message, and has another author
	Reactions  []Reaction `json:"r,omitzero"`
	Files      []File     `json:"f,omitzero"`
}

// TombstoneText is the text of a tombstone, as in Slack.
const TombstoneText = "This message was deleted."

// Reaction is one user's reaction. Name is a short code without colons.
type Reaction struct{ User, Name string }

// File is an attachment. Path is empty if the export lacks the content.
type File struct {
	Name, Path string
	URL        string `json:",omitzero"` // where the content can be downloaded
	Index      int    `json:"-"`         // among the files of its message
	Late       bool   `json:"-"`         // its message was imported without it
}

// PartialTeam is a team whose public channels not everyone could read.
type PartialTeam struct {
	Cause    string
	Channels []*Channel
}

// AddToPartialTeam records a public channel of such a team. It calls cause once for each team.
func (w *Workspace) AddToPartialTeam(team string, c *Channel, cause func() string) {
	if w.PartialTeams[team] == nil {
		w.PartialTeams[team] = &PartialTeam{Cause: cause()}
	}
	w.PartialTeams[team].Channels = append(w.PartialTeams[team].Channels, c)
}

// Workspace is the content of one export.
type Workspace struct {
	Users    map[string]*User
	Channels map[string]*Channel
	// LeftOut counts what cannot be imported, and Changed what is imported in another form, by description.
	LeftOut, Changed map[string]int
	// Markdown converts a message's text. mention returns the text that mentions a user.
	Markdown func(text string, mention func(key string) string) string
	Messages int
	// Start and End are the times of the first and the last message or notice, in Unix microseconds.
	Start, End int64
	// Unlisted has the keys of the channels that have messages, but are in no list of channels.
	Unlisted []string
	// PartialTeams has the teams that may lack some of the app's users, by name. Their channels are still Public.
	PartialTeams map[string]*PartialTeam

	now         time.Time
	memberships int
	spool       *os.File
	writer      *bufio.Writer
	size        int64
}

// New returns an empty workspace that keeps its messages in spool.
func New(spool *os.File, now time.Time) *Workspace {
	return &Workspace{
		Users: map[string]*User{}, Channels: map[string]*Channel{}, LeftOut: map[string]int{}, Changed: map[string]int{},
		PartialTeams: map[string]*PartialTeam{}, now: now, spool: spool, writer: bufio.NewWriterSize(spool, 1<<20),
	}
}

// User returns a user, and adds one that is new.
func (w *Workspace) User(key string) *User {
	if w.Users[key] == nil {
		w.Users[key] = &User{Key: key}
	}
	return w.Users[key]
}

// Channel returns a channel. A new one is private and has no members.
func (w *Workspace) Channel(key string) *Channel {
	if w.Channels[key] == nil {
		w.Channels[key] = &Channel{Key: key, Name: key, roots: map[int64]bool{}}
	}
	return w.Channels[key]
}

// Join adds members to a channel.
func (w *Workspace) Join(c *Channel, users ...string) {
	for _, key := range users {
		c.Members = append(c.Members, w.User(key).Key)
		w.memberships++
	}
}

// ValidTime reports whether a time in Unix microseconds is between 1980 and tomorrow.
func (w *Workspace) ValidTime(micros int64) bool {
	t := time.UnixMicro(micros)
	return t.UTC().Year() >= 1980 && t.Before(w.now.Add(24*time.Hour))
}

// Cover extends the period of the export to the time of a record.
func (w *Workspace) Cover(micros int64) {
	if w.ValidTime(micros) {
		w.Start, w.End = min(cmp.Or(w.Start, micros), micros), max(w.End, micros)
	}
}

// PostAs attributes a message to the name under which an integration has posted it. Each name becomes
// a bot. A direct conversation has no place for one, so there the text starts with the name.
func (w *Workspace) PostAs(c *Channel, m *Message, integration, name string) {
	if c.Kind == Conversation && len(c.Members) <= 2 {
		m.Text = name + ":\n" + m.Text
		return
	}
	m.User = fmt.Sprintf("%s-%.6x", integration, sha256.Sum256([]byte(name)))
	u := w.User(m.User)
	u.Name, u.Bot, u.Integration = name, true, integration
}

// Add stores a message. Finish reports write errors.
func (w *Workspace) Add(c *Channel, m Message) {
	if m.User == "" || !w.ValidTime(m.Time) {
		w.LeftOut["messages without an author or a valid time"]++
		return
	}
	w.User(m.User)
	if m.Parent != 0 {
		c.roots[m.Parent] = true
	}
	record, _ := json.Marshal(m) // strings and numbers cannot fail
	_, _ = w.writer.Write(record)
	c.index = append(c.index, entry{m.Time, m.Key, w.size, int64(len(record))})
	w.size += int64(len(record))
	w.Messages++
}

// CheckLimits returns an error if the workspace is too large. Readers call it after each record.
func (w *Workspace) CheckLimits() error {
	for _, x := range [...]struct {
		what     string
		n, limit int64
	}{
		{"users", int64(len(w.Users)), MaxUsers}, {"channels", int64(len(w.Channels)), MaxChannels},
		{"memberships", int64(w.memberships), MaxMemberships}, {"messages", int64(w.Messages), MaxMessages},
		{"bytes of messages", w.size, MaxSpoolBytes},
	} {
		if x.n > x.limit {
			return fmt.Errorf("the export has more than the limit of %d %s", x.limit, x.what)
		}
	}
	return nil
}

// Finish sorts the messages. Afterwards, the workspace can be read concurrently.
func (w *Workspace) Finish() error {
	for _, c := range w.Channels {
		slices.SortFunc(c.index, func(a, b entry) int {
			return cmp.Or(cmp.Compare(a.time, b.time), cmp.Compare(a.offset, b.offset))
		})
		before := len(c.index)
		c.index = slices.CompactFunc(c.index, func(a, b entry) bool { return a.key == b.key })
		if n := before - len(c.index); n > 0 {
			w.LeftOut["second copies of messages"] += n
			w.Messages -= n
		}
		if !w.ValidTime(c.Created) {
			c.Created, c.Undated = w.now.UnixMicro(), true
		}
		if len(c.index) > 0 {
			c.Created = min(c.Created, c.index[0].time)
		}
		slices.Sort(c.Members)
		c.Members = slices.Compact(c.Members)
	}
	if err := w.writer.Flush(); err != nil {
		return fmt.Errorf("cannot buffer the messages in the temporary folder: %w", err)
	}
	return nil
}

// Len returns the number of messages.
func (c *Channel) Len() int { return len(c.index) }

// Time returns the time of the i-th oldest message.
func (c *Channel) Time(i int) int64 { return c.index[i].time }

// SharesTime reports whether another message has the time of the i-th oldest.
func (c *Channel) SharesTime(i int) bool {
	if i > 0 && c.Time(i-1) == c.Time(i) {
		return true
	}
	return i+1 < c.Len() && c.Time(i+1) == c.Time(i)
}

// HasReplies reports whether a message starts a thread.
func (c *Channel) HasReplies(key int64) bool { return c.roots[key] }

// Message returns the i-th oldest message of a channel.
func (w *Workspace) Message(c *Channel, i int) (Message, error) {
	e := c.index[i]
	m, record := Message{Time: e.time, Key: e.key}, make([]byte, e.size)
	_, err := w.spool.ReadAt(record, e.offset)
	if err == nil {
		err = json.Unmarshal(record, &m)
	}
	return m, err
}
