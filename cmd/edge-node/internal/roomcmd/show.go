package roomcmd

import (
	"context"
	"encoding/json"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/wire"
)

func (a *app) showMessageCommand() *cobra.Command {
	var u cli.UserFlags
	cmd := &cobra.Command{
		Use: "show ROOM SEQ", Short: "Show one message", Args: cli.RequireArgs("ROOM", "SEQ"), ValidArgsFunction: a.CompleteRoom,
		Long:    "Show one message with its current text and reactions. For earlier texts, run\nedge-node messages versions.",
		Example: "  edge-node messages show lobby 12\n  edge-node messages show lobby 12 --json",
		RunE: func(cmd *cobra.Command, args []string) error {
			seq, err := parseSeq(args[1])
			if err != nil {
				return err
			}
			c, err := a.DialActor(cmd, &u)
			if err != nil {
				return err
			}
			defer c.Close()
			e, err := readMessage(cmd.Context(), c, args[0], seq)
			if err != nil {
				return err
			}
			return a.EventWriter(a.Stdout)(e)
		},
	}
	u.AddActorFlags(a.App, cmd)
	return cmd
}

// readMessage returns the current state of one message, which may be in a thread.
func readMessage(ctx context.Context, c *client.Client, room string, seq uint64) (client.Event, error) {
	ctx, cancel := context.WithTimeout(ctx, cli.QueryTimeout)
	defer cancel()
	original, err := c.History(ctx, room, seq-1, 1, client.Linearizable())
	if err != nil {
		return client.Event{}, err
	}
	only := client.Range{After: seq - 1, Before: seq + 1}
	if len(original.Events) > 0 && original.Events[0].Detail != nil {
		only.Thread = original.Events[0].Detail.Thread
	}
	page, err := c.Messages(ctx, room, only, client.Linearizable())
	if err != nil {
		return client.Event{}, err
	}
	for _, e := range page.Events {
		if e.Seq == seq {
			return e, nil
		}
	}
	return client.Event{}, wire.Errorf(wire.CodeNotFound, "room %q has no message with seq %d", room, seq)
}

func (a *app) showReportCommand() *cobra.Command {
	var u cli.UserFlags
	cmd := &cobra.Command{
		Use: "show ID", Short: "Show one report", Args: cli.RequireArgs("ID"),
		Long:    "Show one report, with the text that the message had when it was reported.",
		Example: "  edge-node reports show 2",
		RunE: func(cmd *cobra.Command, args []string) error {
			id, err := strconv.ParseUint(args[0], 10, 52)
			if err != nil {
				return cli.Usagef("invalid ID %q: must be a report number such as 2", args[0])
			}
			page, err := callAsActor(cmd, a, &u, admin.Reports, admin.ReportsArgs{Before: id + 1})
			if err != nil {
				return err
			}
			if !a.JSON {
				for i := range page.Reports {
					r := &page.Reports[i]
					r.Metadata, r.Attachments = asString(r.Metadata), asString(r.Attachments)
				}
			}
			return cli.PrintMatch(a.App, page.Reports, "report", args[0], func(r admin.ReportInfo) bool { return r.ID == id })
		},
	}
	u.AddFlags(a.App, cmd)
	return cmd
}

// asString wraps a JSON value in a string, so that a record prints it as JSON.
func asString(value admin.RawJSON) admin.RawJSON {
	if value == "" {
		return ""
	}
	quoted, _ := json.Marshal(string(value)) // a string cannot fail
	return admin.RawJSON(quoted)
}

func (a *app) showFileCommand() *cobra.Command {
	var u cli.UserFlags
	cmd := &cobra.Command{
		Use: "show ROOM FILE_ID", Short: "Show the details of a file", Args: cli.RequireArgs("ROOM", "FILE_ID"), ValidArgsFunction: a.CompleteRoom,
		Long:    "Show the name, size and type of a file, and a temporary download link.",
		Example: "  edge-node files show lobby FILE_ID",
		RunE: func(cmd *cobra.Command, args []string) error {
			info, err := callAsActor(cmd, a, &u, admin.ShowFile, admin.ShowFileArgs{Room: args[0], FileID: args[1]})
			if err != nil {
				return err
			}
			return a.PrintRecord(info)
		},
	}
	u.AddActorFlags(a.App, cmd)
	return cmd
}

func (a *app) listFilesCommand() *cobra.Command {
	var u cli.UserFlags
	cmd := &cobra.Command{
		Use: "list ROOM", Short: "List the files in a room", Args: cli.RequireArgs("ROOM"), ValidArgsFunction: a.CompleteRoom,
		Long: `List the messages of a room that have a file, oldest first. The command reads the whole
history of the room. To delete a file, delete its messages: edge-node messages delete ROOM SEQ.`,
		Example: "  edge-node files list lobby\n  edge-node files list lobby --json",
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := a.DialActor(cmd, &u)
			if err != nil {
				return err
			}
			defer c.Close()
			head, err := cli.ExportRoom(cmd.Context(), c, args[0], a.printIfFile)
			if err == nil && head == 0 {
				return wire.Errorf(wire.CodeNotFound, "room %q does not exist", args[0])
			}
			return err
		},
	}
	u.AddActorFlags(a.App, cmd)
	return cmd
}

// printIfFile prints an event if it is a message with files. JSON has one line for each file.
func (a *app) printIfFile(e client.Event) error {
	files := e.Files()
	if len(files) > 0 && !a.JSON {
		return a.EventWriter(a.Stdout)(e)
	}
	for _, f := range files {
		if err := a.printFile(f, e.Seq, ""); err != nil {
			return err
		}
	}
	return nil
}
