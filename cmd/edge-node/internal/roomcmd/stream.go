package roomcmd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/internal/textfile"
	"github.com/starling-im/starling/wire"
)

const (
	// endTimeout limits the wait for the end of a streamed message. It allows for a leader election.
	endTimeout = 30 * time.Second
	// interruptGrace is how long the end of the input waits for a signal. Ctrl-C also stops the
	// program that feeds the pipe, and the pipe may close before the signal is handled.
	interruptGrace = 50 * time.Millisecond
)

var errInterrupted = errors.New("interrupted")

// sendStream sends standard input as one message, while it arrives.
func (a *app) sendStream(cmd *cobra.Command, u *cli.UserFlags, m client.Message) error {
	c, err := a.DialActor(cmd, u)
	if err != nil {
		return err
	}
	defer c.Close()
	if u.Token != "" { // the token names the user, who may act for others
		m.ActAs = u.Name
	}
	ctx, cancel := context.WithCancel(cmd.Context())
	defer cancel()
	input := readText(ctx, a.Stdin)
	first, err := firstText(ctx, input)
	if err != nil {
		return fmt.Errorf("nothing was sent: %w", err)
	}
	w, err := c.OpenStream(ctx, m)
	if err != nil {
		return a.acked(client.Ack{}, err)
	}
	state, cause := copyText(ctx, w, first, input)
	endCtx, stop := context.WithTimeout(context.WithoutCancel(ctx), endTimeout)
	defer stop()
	err = w.End(endCtx, client.StreamEnd{State: state})
	if printErr := a.acked(w.Ack(), nil); printErr != nil {
		return printErr
	}
	if stopped, ok := errors.AsType[*client.StreamStopped](err); ok {
		return fmt.Errorf("message %d ended as %v before the end of the input", stopped.Seq, stopped.State)
	}
	if err != nil {
		return fmt.Errorf("the text of message %d was not stored: %w", w.Seq(), a.acked(client.Ack{}, err))
	}
	if cause != nil {
		return fmt.Errorf("%w; message %d ended as %v with the text so far", cause, w.Seq(), state)
	}
	return nil
}

// firstText waits for input other than white space, and returns all input so far.
func firstText(ctx context.Context, input <-chan textChunk) (first []byte, err error) {
	for len(bytes.TrimSpace(first)) == 0 && len(first) <= wire.Content {
		select {
		case chunk := <-input:
			if chunk.err == io.EOF {
				return nil, errors.New("standard input is empty")
			} else if chunk.err != nil {
				return nil, chunk.err
			}
			first = append(first, chunk.text...)
		case <-ctx.Done():
			return nil, errInterrupted
		}
	}
	return first, nil
}

// copyText writes the input to w. It returns the state to end with, and the reason unless that is done.
func copyText(ctx context.Context, w *client.StreamWriter, first []byte, input <-chan textChunk) (client.StreamState, error) {
	chunk := textChunk{text: first}
	for chunk.err == nil {
		if _, chunk.err = w.Write(chunk.text); chunk.err != nil {
			break
		}
		select {
		case chunk = <-input:
		case <-w.Context().Done():
			chunk.err = context.Cause(w.Context())
		}
	}
	if chunk.err == io.EOF {
		select {
		case <-time.After(interruptGrace):
		case <-ctx.Done():
		}
	}
	switch {
	case ctx.Err() != nil:
		return client.StreamCancelled, errInterrupted
	case chunk.err == io.EOF:
		return client.StreamDone, nil
	case errors.Is(chunk.err, client.ErrTooLarge):
		return client.StreamTooLong, chunk.err
	}
	return client.StreamFailed, chunk.err
}

// textChunk is valid UTF-8, or the error that ends the input.
type textChunk struct {
	text []byte
	err  error
}

// readText reads r as it arrives, until an error or the end of ctx.
func readText(ctx context.Context, r io.Reader) <-chan textChunk {
	chunks := make(chan textChunk)
	go func() {
		in := textScanner{r: textfile.Transcode(r)}
		for {
			text, err := in.next()
			select {
			case chunks <- textChunk{text, err}:
			case <-ctx.Done():
				return
			}
			if err != nil {
				return
			}
		}
	}()
	return chunks
}

// textScanner cuts input between characters.
type textScanner struct {
	r       io.Reader
	partial []byte // the start of a character
	offset  int    // of partial in the input
	err     error
}

func (s *textScanner) next() ([]byte, error) {
	if s.err != nil && len(s.partial) == 0 {
		return nil, s.err
	}
	text := s.partial
	if s.err == nil {
		buffer := make([]byte, 4<<10)
		var n int
		n, s.err = s.r.Read(buffer)
		text = append(text, buffer[:n]...)
	}
	at := 0
	for at < len(text) && (s.err != nil || utf8.FullRune(text[at:])) {
		r, size := utf8.DecodeRune(text[at:])
		if r == utf8.RuneError && size == 1 {
			return nil, fmt.Errorf("standard input is not valid UTF-8 at byte %d (0x%02x)", s.offset+at+1, text[at])
		}
		at += size
	}
	s.partial, s.offset = bytes.Clone(text[at:]), s.offset+at
	return text[:at], nil
}

func (a *app) cancelCommand() *cobra.Command {
	var u cli.UserFlags
	cmd := &cobra.Command{
		Use: "cancel ROOM SEQ", Short: "Stop a streamed message", Args: cli.RequireArgs("ROOM", "SEQ"), ValidArgsFunction: a.CompleteRoom,
		Long: `Stop a message that is still being written, such as a bot's answer. It keeps the text so
far. Its author, the user it answers, and moderators can cancel it.

The command prints the message's final state. That is not "cancelled" if the message had
already ended in another way.`,
		Example: "  edge-node messages cancel lobby 12\n  edge-node messages cancel lobby 12 --as alice",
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
			actAs := ""
			if u.Token != "" {
				actAs = u.Name
			}
			ctx, cancel := context.WithTimeout(cmd.Context(), endTimeout)
			defer cancel()
			state, err := c.CancelStreamAs(ctx, actAs, args[0], seq)
			if err != nil {
				return err
			}
			if a.JSON {
				return a.PrintJSON(map[string]any{"seq": seq, "state": state.String()})
			}
			_, err = fmt.Fprintf(a.Stdout, "seq %d %v\n", seq, state)
			return err
		},
	}
	u.AddActorFlags(a.App, cmd)
	return cmd
}
