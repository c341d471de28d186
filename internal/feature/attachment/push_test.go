package attachment

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"testing"
	"testing/synctest"
	"time"
)

type objectMap map[string]string

func (m objectMap) Get(_ context.Context, name string) ([]byte, error) {
	if data, ok := m[name]; ok {
		return []byte(data), nil
	}
	return nil, fs.ErrNotExist
}

func newPushBody(t *testing.T, store objectMap) *pushBody {
	body := &pushBody{ctx: t.Context(), store: store, names: []string{"part", "record"}}
	body.unread.Write(appendField(nil, []byte(`{"app":"demo","upload":true}`)))
	return body
}

func TestPushOmitsRecordErasedDuringTransfer(t *testing.T) {
	store := objectMap{"part": string(make([]byte, 1000)), "record": "alice's"}
	body, begun := newPushBody(t, store), make([]byte, 500)
	if _, err := io.ReadFull(body, begun); err != nil {
		t.Fatal(err)
	}
	delete(store, "record")
	req, objects, err := readPush(io.MultiReader(bytes.NewReader(begun), body))
	if err != nil || req.App != "demo" || len(objects) != 1 || string(objects["part"]) != store["part"] {
		t.Errorf("got %+v with %d objects, %v", req, len(objects), err)
	}
}

func TestTruncatedPush(t *testing.T) {
	whole, err := io.ReadAll(newPushBody(t, objectMap{"part": "content", "record": "alice's"}))
	if err != nil {
		t.Fatal(err)
	}
	accepted := 0
	for n := range len(whole) + 1 {
		if _, _, err := readPush(bytes.NewReader(whole[:n])); err == nil {
			accepted++
		}
	}
	if accepted != 3 {
		t.Errorf("%d prefixes were accepted, want those that end with the request or an object", accepted)
	}
}

// The sender has erased the file after its push. A receiver that takes long must notice.
func TestPushedRecordExpires(t *testing.T) {
	delays := map[string]func(*pushedSource){
		"a pause":    func(*pushedSource) { time.Sleep(pushedRecordLife + time.Millisecond) },
		"a transfer": func(p *pushedSource) { _, _ = p.Get(context.Background(), "part") },
	}
	for name, delay := range delays {
		synctest.Test(t, func(t *testing.T) {
			p := &pushedSource{
				objects: map[string][]byte{"record": []byte("alice's")}, record: "record",
				received: time.Now(), sender: objectMap{"part": "content"},
			}
			if data, err := p.Get(t.Context(), "record"); string(data) != "alice's" {
				t.Errorf("before %s: got %q, %v", name, data, err)
			}
			delay(p)
			if data, err := p.Get(t.Context(), "record"); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("after %s: got %q, %v", name, data, err)
			}
		})
	}
}
