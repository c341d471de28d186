package appcmd

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/jsonl"
	"github.com/starling-im/starling/internal/textfile"
	"github.com/starling-im/starling/room"
)

// importWorkers is the number of profiles in flight. A session may have 16 requests.
const importWorkers = 12

const usersImportLong = `Set many profiles from a file with one JSON object per line. "-" means standard input.

  {"user":"ann","name":"Ann Smith","avatar":"https://example.org/ann.png","fields":{"team":"sales"}}

Keys that a line omits keep their values. The output of "edge-node users list --json" has
this form, but holds only the paths of uploaded avatars, which are skipped. To copy those
too, import the output of "edge-node users export USER --json" or "edge-node export
inbox/USER --json"; events other than the profile and the avatar are ignored.

The command stops at the first error. You can safely repeat it.`

func (a *app) usersImportCommand() *cobra.Command {
	var u cli.UserFlags
	cmd := &cobra.Command{
		Use: "import FILE", Short: "Set many profiles from a file", Long: usersImportLong,
		Example:           "  edge-node users import people.jsonl\n  edge-node users export bob --json | edge-node users import - --app other",
		Args:              cli.RequireArgs("FILE"),
		ValidArgsFunction: cli.CompleteFile("jsonl", "json", "gz"),
		RunE: func(cmd *cobra.Command, args []string) error {
			name, in := "standard input", a.Stdin
			if args[0] != "-" {
				file, err := textfile.Open(args[0])
				if err != nil {
					return err
				}
				defer file.Close()
				name, in = args[0], file
			}
			lines, err := jsonl.NewReader(name, in)
			if err != nil {
				return err
			}
			c, err := a.DialActor(cmd, &u)
			if err != nil {
				return err
			}
			defer c.Close()
			return a.importProfiles(cmd.Context(), c, name, lines)
		},
	}
	u.AddFlags(a.App, cmd)
	return cmd
}

// profileLine is the change that one line asks for. It has no user if the line is ignored.
type profileLine struct {
	user        string
	update      client.ProfileUpdate
	image       io.Reader
	skippedPath bool
	position    jsonl.Position
}

func (a *app) importProfiles(ctx context.Context, c *client.Client, file string, lines *jsonl.Reader) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var imported atomic.Int64
	var workers sync.WaitGroup
	queues := make([]chan profileLine, importWorkers)
	for i := range queues {
		queues[i] = make(chan profileLine, importWorkers)
		workers.Go(func() {
			for line := range queues[i] {
				if _, err := setProfile(ctx, c, line.user, line.update, line.image); err != nil {
					fail(&jsonl.Error{File: file, Position: line.position, Err: err})
				} else {
					imported.Add(1)
				}
			}
		})
	}
	skipped, err := dispatchProfiles(ctx, lines, queues)
	workers.Wait()
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	if err != nil {
		return fmt.Errorf("stopped after %s: %w", cli.Plural(int(imported.Load()), "profile change"), err)
	}
	if skipped > 0 {
		a.Warn(fmt.Sprintf("skipped %s given as a path; import the output of edge-node users export to copy uploaded avatars", cli.Plural(skipped, "avatar")))
	}
	if a.JSON {
		return a.PrintJSON(map[string]int64{"changes": imported.Load()})
	}
	_, err = fmt.Fprintf(a.Stdout, "imported: %s\n", cli.Plural(int(imported.Load()), "profile change"))
	return err
}

// dispatchProfiles passes all lines of a user to the same queue, which keeps their order. It closes the queues.
func dispatchProfiles(ctx context.Context, lines *jsonl.Reader, queues []chan profileLine) (skipped int, _ error) {
	defer func() {
		for _, queue := range queues {
			close(queue)
		}
	}()
	for ctx.Err() == nil {
		object, err := lines.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return skipped, err
		}
		line, err := parseProfileLine(object)
		if err != nil {
			return skipped, lines.Wrap(err)
		}
		if line.position = lines.Position(); line.skippedPath {
			skipped++
		}
		if line.user != "" {
			queues[crc32.ChecksumIEEE([]byte(line.user))%importWorkers] <- line
		}
	}
	return skipped, nil
}

func parseProfileLine(object jsonl.Object) (line profileLine, _ error) {
	f := jsonl.NewFields(object)
	if f.Has("kind") && f.Has("room") {
		return parseProfileEvent(f)
	}
	line.user = f.ID("user")
	if f.Has("name") {
		line.update.Name = new(f.Text("name"))
	}
	if f.Has("avatar") {
		avatar := f.Text("avatar")
		if line.skippedPath = strings.HasPrefix(avatar, "/"); !line.skippedPath {
			line.update.Avatar = &avatar
		}
	}
	if fields := f.Take("fields"); fields != nil && json.Unmarshal(fields, &line.update.Fields) != nil {
		f.Fail("fields", fields, "must be an object whose values are strings")
	}
	for _, ignored := range []string{"name", "avatar", "version", "restricted", "known", "sessions"} {
		f.Take(ignored)
	}
	switch unknown := f.Unused(); {
	case f.Err() != nil:
		return line, f.Err()
	case len(unknown) > 0:
		return line, fmt.Errorf("unknown key %.40q: a line has user, name, avatar and fields", unknown[0])
	case line.user == "":
		return line, errors.New("user is missing")
	}
	return line, nil
}

// parseProfileEvent reads an exported event. Replaced records have no text.
func parseProfileEvent(f jsonl.Fields) (line profileLine, _ error) {
	detail, text := f.Nested("detail"), f.Text("text")
	if f.Text("kind") != room.Record.String() || detail.Text("key") != room.RecordProfile || text == "" {
		return line, f.Err()
	}
	line.user = f.ID("user")
	if detail.Text("subject") == "avatar" {
		_, encoded, _ := strings.Cut(text, ";base64,")
		image, err := base64.StdEncoding.DecodeString(encoded)
		line.image = bytes.NewReader(image)
		return line, errors.Join(f.Err(), err)
	}
	return line, errors.Join(f.Err(), json.Unmarshal([]byte(text), &line.update))
}
