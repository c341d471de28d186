package edge

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gobwas/ws"

	"github.com/starling-im/starling/wire"
)

func TestSplitMessagesHaveTheirOwnRecords(t *testing.T) {
	large := publishFrame(2, strings.Repeat("0123456789", 6000))
	h := openTCP(t, func(ctx context.Context, c Client) error {
		_, _ = c.Frames.Frame()
		_, _ = c.Commands.Write(large)
		_, _ = c.Commands.(sender).Send(append(make([]byte, wire.Headroom), large...), func(error) {})
		return echo(ctx, c)
	})
	h.query = "?split=true"
	g := h.connect()
	g.write(binary(publishFrame(2, "start")))
	var got []byte
	var records bytes.Buffer
	for record := make([]byte, 64<<10); len(got) < 2*len(large); {
		n, err := g.Conn.Read(record)
		if err != nil || n > maxPieceBytes {
			t.Fatalf("a record of %d bytes: %v", n, err)
		}
		records.Write(record[:n])
		payload := bytes.NewBuffer(records.Bytes())
		if header, err := ws.ReadHeader(payload); err == nil && int64(payload.Len()) >= header.Length { // TLS starts with smaller records
			if records.Len() > maxPieceBytes {
				t.Fatalf("a message of %d bytes", records.Len())
			}
			got = append(got, payload.Next(int(header.Length))...)
			records.Reset()
		}
	}
	if !bytes.Equal(got, slices.Concat(large, large)) {
		t.Error("the messages do not add up to the frames")
	}
}

// Only a client that has asked for them gets signs of life during a slow upload.
func TestSignsOfLife(t *testing.T) {
	for _, query := range []string{"", "?split=true"} {
		synctest.Test(t, func(t *testing.T) {
			h := openPipes(t, echo)
			h.query = query
			g := h.connect()
			upload := binary(publishFrame(2, "slow"))
			g.write(upload[:8])
			for i := range 3 {
				time.Sleep(lifeSignInterval)
				g.write(upload[8+i : 9+i])
				if query != "" && g.recv().GetPong() == nil {
					t.Error("got no Pong")
				}
			}
			g.write(upload[11:])
			if f := g.recv(); f.Id != 2 {
				t.Errorf("%q: got %v", query, f)
			}
		})
	}
}

// A write may take longer than WriteStall, as long as the client reads.
func TestSlowReaderIsNotStalled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := openPipes(t, echo)
		h.query = "?split=true"
		g := h.connect()
		large := publishFrame(2, strings.Repeat("x", 60_000))
		g.write(binary(large))
		for left := len(large); left > 0; left -= len(g.recvRaw().Payload) {
			time.Sleep(time.Second)
		}
	})
}
