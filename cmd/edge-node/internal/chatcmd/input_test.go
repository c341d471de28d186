package chatcmd

import (
	"bufio"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/wire"
)

func TestReadLine(t *testing.T) {
	long := strings.Repeat("x", wire.Content)
	in := bufio.NewReaderSize(strings.NewReader("a b \r\n\n"+long+"\n"+long+"yy\nbad \xff\nlast"), wire.Content+1)
	for _, want := range []struct {
		text string
		err  error
	}{
		{"a b ", nil}, {"", nil}, {long, nil}, {"", client.ErrTooLarge}, {"", errNotText}, {"last", nil}, {"", io.EOF},
	} {
		if text, err := readLine(in); text != want.text || !errors.Is(err, want.err) {
			t.Errorf("line of %d bytes, %v; want %d, %v", len(text), err, len(want.text), want.err)
		}
	}
}

func TestUnderstand(t *testing.T) {
	for line, want := range map[string]chatInput{
		"hi":             {kind: client.KindMessage, text: "hi"},
		"/me waves":      {kind: client.KindAction, text: "waves"},
		"/join":          {kind: client.KindJoin},
		"/leave bye now": {kind: client.KindLeave, text: "bye now"},
		"/quit":          {quit: true},
		"/mean":          {kind: client.KindMessage, text: "/mean", unknown: true},
	} {
		if got := parseInput(line); got != want {
			t.Errorf("%q: %+v, want %+v", line, got, want)
		}
	}
}
