package meshcmd

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

func (a *app) monitorCommand() *cobra.Command {
	var level string
	cmd := &cobra.Command{
		Use: "monitor", Short: "Stream the log of a local node", GroupID: cli.GroupMesh,
		Long: `Stream the log of the local node (--data) until you press Ctrl-C or the node stops.

--level applies only to this stream and does not change the node's own log. If the
stream cannot keep up, the node drops lines and reports how many.`,
		Example: "  edge-node monitor --data ./fra-1\n  edge-node monitor --data ./fra-1 --level debug\n  edge-node monitor --data ./fra-1 --level warn --json",
		Args:    cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			switch {
			case a.Data == "":
				return cli.Usagef("missing --data: specify the data folder of a node on this machine")
			case !slices.Contains(cli.LogLevels, level):
				return cli.Usagef("invalid --level %q: must be one of %s", level, strings.Join(cli.LogLevels, ", "))
			}
			return a.monitor(cmd.Context(), level)
		},
	}
	cmd.Flags().StringVar(&level, "level", "info", "minimum log level: debug, info, warn or error")
	cli.Must(cmd.RegisterFlagCompletionFunc("level", cobra.FixedCompletions(cli.LogLevels, cobra.ShellCompDirectiveNoFileComp)))
	return cmd
}

// monitor prints the log of the node of --data until ctx ends or the node stops.
func (a *app) monitor(ctx context.Context, level string) error {
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://node/v1/log?level="+level, nil)
	if err != nil {
		return err
	}
	c := cli.AdminClient(a.Data, 0)
	answer, err := c.Do(q)
	if err != nil {
		return cli.NoNodeError(a.Data, err)
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		why, _ := io.ReadAll(io.LimitReader(answer.Body, 1<<10))
		return fmt.Errorf("cannot stream the log of the node in %s: %s", a.Data, bytes.TrimSpace(why))
	}
	lines := bufio.NewReader(answer.Body)
	for {
		line, err := lines.ReadBytes('\n')
		switch {
		case ctx.Err() != nil:
			return nil
		case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
			return fmt.Errorf("the node in %s stopped", a.Data)
		case err != nil:
			return err
		}
		if err := a.printLog(line); err != nil {
			return err
		}
	}
}

// printLog prints a JSON log line in the node's text format.
func (a *app) printLog(line []byte) error {
	if a.JSON {
		_, err := a.Stdout.Write(line)
		return err
	}
	r, err := readLog(line)
	if err != nil {
		return fmt.Errorf("invalid log line: %w", err)
	}
	return slog.NewTextHandler(a.Stdout, &slog.HandlerOptions{Level: slog.LevelDebug}).Handle(context.Background(), r)
}

// readLog parses a JSON log line and keeps the order of its attributes.
func readLog(line []byte) (slog.Record, error) {
	var head struct {
		Time  time.Time
		Level slog.Level
		Msg   string
	}
	if err := json.Unmarshal(line, &head); err != nil {
		return slog.Record{}, err
	}
	r := slog.NewRecord(head.Time, head.Level, head.Msg, 0)
	d := json.NewDecoder(bytes.NewReader(line))
	_, err := d.Token() // the opening brace
	for err == nil && d.More() {
		var key json.Token
		var value json.RawMessage
		if key, err = d.Token(); err == nil {
			err = d.Decode(&value)
		}
		name, _ := key.(string)
		if name == slog.TimeKey || name == slog.LevelKey || name == slog.MessageKey {
			continue
		}
		var text string
		if json.Unmarshal(value, &text) != nil {
			text = string(value)
		}
		r.AddAttrs(slog.String(name, text))
	}
	return r, err
}
