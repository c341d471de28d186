package roomcmd

import (
	"encoding/json"
	"os"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/room"
)

// sendFlags are the flags of "messages send".
type sendFlags struct {
	user           cli.UserFlags
	detail         client.Detail
	metadata       metadataFlag
	everyone, kind string
	attach         []string
	in             time.Duration
	stream         bool
	stripLocation  bool
}

func (a *app) sendMessageCommand() *cobra.Command {
	var o sendFlags
	cmd := &cobra.Command{
		Use: "send ROOM TEXT", Short: "Send a message", ValidArgsFunction: a.CompleteRoom,
		Long: `Send one message. For an interactive chat, use "edge-node chat".

With --attach, TEXT is optional. Repeat the flag to attach up to 10 files.

With --stream, omit TEXT. The text comes from standard input, and readers see it grow.
The message is complete at the end of the input. Ctrl-C, more than 32 KiB of input, or
invalid UTF-8 ends it early with the text so far, and the exit status is 1.`,
		Example: `  edge-node messages send lobby 'hello' --as alice
  edge-node messages send lobby 'look' --mention bob,carol --reply-to 12
  edge-node messages send lobby 'the plans' --attach a.pdf --attach b.pdf --metadata '{"order":42}'
  edge-node messages send lobby 'lunch?' --in 2h --as alice
  make 2>&1 | edge-node messages send lobby --stream --as ci`,
		Args: o.checkArgs,
		RunE: func(cmd *cobra.Command, args []string) error { return a.sendMessage(cmd, &o, args) },
	}
	o.user.AddActorFlags(a.App, cmd)
	f, d := cmd.Flags(), &o.detail
	f.StringVar(&o.kind, "type", "", "application-defined message type")
	f.Uint64Var(&d.ReplyTo, "reply-to", 0, "sequence number of the message to reply to")
	f.Uint64Var(&d.Thread, "thread", 0, "sequence number of the thread's parent message")
	f.BoolVar(&d.AlsoInRoom, "also-in-room", false, "with --thread, show the reply in the room too")
	f.StringSliceVar(&d.Mentions, "mention", nil, "users to mention")
	f.StringVar(&o.everyone, "everyone", "", "mention all users with this role or a higher role")
	f.Var(&o.metadata, "metadata", "your own data: a JSON object of at most 4 KiB")
	f.StringArrayVar(&o.attach, "attach", nil, "file to upload and attach; repeat the flag for more files")
	addStripLocationFlag(cmd, &o.stripLocation)
	f.BoolVar(&o.stream, "stream", false, "read the text from standard input, and show it to readers as it arrives")
	f.BoolVar(&d.Silent, "silent", false, "send without notifications")
	f.DurationVar(&d.TTL, "ttl", 0, "delete the message text after this time")
	f.DurationVar(&o.in, "in", 0, "schedule the message to be sent after this delay; the cluster stores it in the user's inbox until then")
	cli.Must(cmd.MarkFlagFilename("attach"))
	return cmd
}

func (o *sendFlags) checkArgs(cmd *cobra.Command, args []string) error {
	switch {
	case o.detail.AlsoInRoom && o.detail.Thread == 0:
		return cli.Usagef("--also-in-room requires --thread")
	case len(o.attach) > room.MaxAttachments:
		return cli.Usagef("--attach names %d files: the limit is %d", len(o.attach), room.MaxAttachments)
	case len(o.attach) > 0 && o.stream:
		return cli.Usagef("cannot use --attach with --stream")
	case len(o.attach) > 0 && len(args) > 2, len(o.attach) > 0 && len(args) == 2 && o.isOtherFile(args[1]):
		return cli.Usagef("unexpected argument %q: write --attach before each file", args[len(args)-1])
	case len(o.attach) > 0 && len(args) < 2:
	case !o.stream:
		return cli.RequireArgs("ROOM", "TEXT")(cmd, args)
	case len(args) > 1:
		return cli.Usagef("unexpected argument %q: with --stream, the text comes from standard input", args[1])
	case o.in > 0:
		return cli.Usagef("cannot use --in with --stream")
	}
	return cli.RequireArgs("ROOM")(cmd, args)
}

// isOtherFile reports whether the text is probably a file to attach, as in "--attach *.png".
func (o *sendFlags) isOtherFile(text string) bool {
	info, err := os.Stat(text)
	return err == nil && info.Mode().IsRegular() && !slices.Contains(o.attach, text)
}

func (a *app) sendMessage(cmd *cobra.Command, o *sendFlags, args []string) (err error) {
	d := &o.detail
	if o.everyone != "" {
		if d.Everyone, err = client.ParseRole(o.everyone); err != nil {
			return cli.Usagef("invalid --everyone %q: must be outsider, member, moderator, admin or owner", o.everyone)
		}
	}
	if d.TTL%time.Second != 0 || d.TTL < 0 {
		return cli.Usagef("invalid --ttl %v: must be a positive whole number of seconds", d.TTL)
	}
	if o.in > 0 && o.user.Name == "" {
		return cli.Usagef("--in requires --as: a scheduled message is stored in its sender's inbox")
	}
	d.Metadata = json.RawMessage(o.metadata)
	m := client.Message{Room: args[0], Type: o.kind, Detail: d}
	if o.stream {
		return a.sendStream(cmd, &o.user, m)
	}
	if len(args) > 1 {
		m.Content = args[1]
	}
	contents := make([]*os.File, len(o.attach)) // a wrong path fails before the first upload
	for i, path := range o.attach {
		if contents[i], err = openUpload(path); err != nil {
			return err
		}
		defer contents[i].Close()
	}
	c, err := a.DialActor(cmd, &o.user)
	if err != nil {
		return err
	}
	defer c.Close()
	for _, content := range contents {
		f, err := a.upload(cmd.Context(), c, m.Room, content, o.stripLocation)
		if err != nil {
			return err
		}
		d.Attachments = append(d.Attachments, f)
	}
	if o.in > 0 {
		m = client.Later(o.user.Name, m, time.Now().Add(o.in))
	}
	return a.say(cmd, c, &o.user, m)
}

func (a *app) forwardCommand() *cobra.Command {
	var metadata metadataFlag
	var thread uint64
	var silent bool
	cmd := a.actionCommand(action{
		use: "forward ROOM SEQ TO_ROOM", short: "Forward a message to another room", kind: client.KindMessage, args: []string{"SEQ", "TO_ROOM"},
		long: `Send a copy of a message, with its current text and its files, to TO_ROOM. The copy names
the original author. The sender must be able to read the message.

The copy cannot be edited, and stays if the original is edited or deleted. If the original
has a time to live, the copy expires with it.`,
		example: "  edge-node messages forward lobby 12 team --as bob",
		fill: func(m *client.Message, args []string) error {
			seq, err := parseSeq(args[0])
			*m = client.Forwarding(m.Room, seq, args[1])
			m.Detail.Metadata, m.Detail.Thread, m.Detail.Silent = json.RawMessage(metadata), thread, silent
			return err
		},
	})
	f := cmd.Flags()
	f.Var(&metadata, "metadata", "the copy's own data: a JSON object of at most 4 KiB")
	f.Uint64Var(&thread, "thread", 0, "sequence number of the thread's parent message in TO_ROOM")
	f.BoolVar(&silent, "silent", false, "send without notifications")
	return cmd
}
