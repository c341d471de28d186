package chatcmd

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"charm.land/lipgloss/v2"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

const (
	// chatKept bounds the messages that can be scrolled back to.
	chatKept = 2000
	// chatRows bounds the rows of the screen that one message takes.
	chatRows = 10
	// chatShown bounds the bytes of one message that are laid out: more than
	// its rows hold on any screen.
	chatShown = 8 << 10
	// chatIndent is the width of the column of numbers.
	chatIndent = 8
)

var (
	stylePending = lipgloss.NewStyle().Faint(true)
	styleFailed  = lipgloss.NewStyle().Foreground(lipgloss.Red)
	styleSeq     = lipgloss.NewStyle().Faint(true)
	styleOther   = lipgloss.NewStyle().Italic(true)
	styleStatus  = lipgloss.NewStyle().Reverse(true)
)

// nameColors are for names; the same name always has the same.
var nameColors = []string{"2", "3", "4", "5", "6", "9", "10", "11", "12", "13", "14"}

// block is one message on the screen. It is laid out once for each width of
// the screen: what a key changes must not cost what was said before.
type block struct {
	id    string // client_msg_id of what is pending
	label string // its seq
	name  string // what of the text is a name to be coloured; "" = none
	text  string // safe for a terminal, cut to chatShown
	end   string // what follows the rows if the message is longer
	style lipgloss.Style
	rows  []string
	lost  bool // is pending for good: it was not sent
	kept  bool // is on the disk of the node, which sends it once it can
}

// said is the block of an event.
func said(e client.Event) *block {
	b := newBlock(e, fmt.Sprintf("%6d", e.Seq))
	if e.Kind == client.KindMessage {
		b.name = cli.Printable(e.User)
	} else {
		b.style = styleOther
	}
	return b
}

// unsaid is the block of what was typed and has no seq yet.
func unsaid(id string, e client.Event) *block {
	b := newBlock(e, fmt.Sprintf("%6s", "…"))
	b.id, b.style = id, stylePending
	return b
}

// keep marks what the node has on its disk.
func (b *block) keep() {
	b.kept, b.label = true, fmt.Sprintf("%6s", "queued")
}

func newBlock(e client.Event, label string) *block {
	content := cli.EventText(e)
	b := &block{label: label, end: fmt.Sprintf("… %s in total; see edge-node export %s", cli.FormatSize(len(content)), cli.Printable(e.Room))}
	if len(content) > chatShown {
		at := chatShown
		for !utf8.RuneStart(content[at]) {
			at--
		}
		content = strings.Clone(content[:at])
	}
	lines := strings.Split(content, "\n")
	for i, line := range lines {
		lines[i] = cli.Printable(line)
	}
	b.text = cli.DescribeEvent(e, strings.Join(lines, "\n"))
	return b
}

// layout makes the rows of a block for a width.
func (b *block) layout(width int) {
	rows := strings.Split(lipgloss.Wrap(b.text, max(1, width-chatIndent), ""), "\n")
	if len(rows) > chatRows {
		rows = append(rows[:chatRows-1:chatRows-1], b.end)
	}
	b.rows = make([]string, len(rows))
	for i, row := range rows {
		label := strings.Repeat(" ", chatIndent)
		if i == 0 {
			label = styleSeq.Render(b.label) + "  "
		}
		if rest, ok := strings.CutPrefix(row, b.name); ok && i == 0 && b.name != "" {
			b.rows[i] = label + nameStyle(b.name).Render(b.name) + rest
			continue
		}
		b.rows[i] = label + b.style.Render(row)
	}
}

func nameStyle(name string) lipgloss.Style {
	sum := uint(0)
	for _, c := range []byte(name) {
		sum = sum*31 + uint(c)
	}
	color := lipgloss.Color(nameColors[sum%uint(len(nameColors))])
	return lipgloss.NewStyle().Foreground(color).Bold(true)
}

// transcript is what was said, and what is pending below it, as far as it
// fits the screen.
type transcript struct {
	width, height int
	said          []*block
	waiting       []*block // what others have said, and the node could not commit yet
	pending       []*block
	back          int // rows that were scrolled up from the end
}

// resize lays everything out anew.
func (t *transcript) resize(width, height int) {
	t.height = height
	if width != t.width {
		t.width, t.back = width, 0
		for _, b := range slices.Concat(t.said, t.waiting, t.pending) {
			b.layout(width)
		}
	}
	t.scroll(0)
}

// hear adds what was said. Who has scrolled up goes on seeing the same.
func (t *transcript) hear(b *block) {
	b.layout(t.width)
	t.said = append(t.said, b)
	if over := len(t.said) - chatKept; over > 0 {
		clear(t.said[:over])
		t.said = t.said[over:]
	}
	if t.back > 0 {
		t.scroll(len(b.rows))
	}
}

// await adds what is pending, and shows it.
func (t *transcript) await(b *block) {
	b.layout(t.width)
	t.pending = append(t.pending, b)
	t.back = 0
}

// arrived takes out what is no longer pending.
func (t *transcript) arrived(id string) {
	is := func(b *block) bool { return b.id == id }
	t.pending, t.waiting = slices.DeleteFunc(t.pending, is), slices.DeleteFunc(t.waiting, is)
}

// failed marks what was not sent.
func (t *transcript) failed(id string, why string) {
	for _, b := range t.pending {
		if b.id == id {
			b.text, b.style, b.lost = "(not sent: "+why+") "+b.text, styleFailed, true
			b.layout(t.width)
		}
	}
}

// kept marks what is pending and safe at the node.
func (t *transcript) kept(id string) {
	for _, b := range t.pending {
		if b.id == id {
			b.keep()
			b.layout(t.width)
		}
	}
}

// wait shows what the node keeps, of others and of this user elsewhere.
func (t *transcript) wait(events []client.Event) {
	t.waiting = nil
	for _, e := range events {
		if !slices.ContainsFunc(t.pending, func(b *block) bool { return b.id == e.ID }) {
			b := unsaid(e.ID, e)
			b.keep()
			b.layout(t.width)
			t.waiting = append(t.waiting, b)
		}
	}
	t.scroll(0)
}

// onTheirWay counts what is pending and is worth waiting for.
func (t *transcript) onTheirWay() (n int) {
	for _, b := range t.pending {
		if !b.lost && !b.kept {
			n++
		}
	}
	return n
}

// unsafe counts what is pending and may be lost if the user goes.
func (t *transcript) unsafe() (n int) {
	for _, b := range t.pending {
		if !b.kept {
			n++
		}
	}
	return n
}

// scroll moves up by some rows, down if they are negative, as far as there are any.
func (t *transcript) scroll(rows int) {
	all := 0
	for _, b := range t.said {
		all += len(b.rows)
	}
	for _, b := range slices.Concat(t.waiting, t.pending) {
		all += len(b.rows)
	}
	t.back = max(0, min(t.back+rows, all-t.height))
}

// view returns the rows that are on the screen.
func (t *transcript) view() string {
	rows := make([]string, t.height)
	at, skip := t.height, t.back
	for _, blocks := range [][]*block{t.pending, t.waiting, t.said} {
		for _, b := range slices.Backward(blocks) {
			for _, row := range slices.Backward(b.rows) {
				if skip > 0 {
					skip--
					continue
				}
				if at == 0 {
					return strings.Join(rows, "\n")
				}
				at--
				rows[at] = row
			}
		}
	}
	return strings.Join(rows[at:], "\n") + strings.Repeat("\n", at)
}
