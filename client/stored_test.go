package client

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/wire"
)

// faultyStorage is a FileStorage whose methods can fail.
type faultyStorage struct {
	*FileStorage
	put, delete, list error
}

func newFaultyStorage(t *testing.T) *faultyStorage {
	files, err := NewFileStorage(filepath.Join(t.TempDir(), "outbox"))
	if err != nil {
		t.Fatal(err)
	}
	return &faultyStorage{FileStorage: files}
}

func (s *faultyStorage) Put(key string, value []byte) error {
	return errors.Join(s.FileStorage.Put(key, value), s.put)
}

func (s *faultyStorage) Delete(key string) error {
	if s.delete != nil {
		return s.delete
	}
	return s.FileStorage.Delete(key)
}

func (s *faultyStorage) List(prefix string) (map[string][]byte, error) {
	values, err := s.FileStorage.List(prefix)
	return values, errors.Join(err, s.list)
}

func (s *faultyStorage) expect(t *testing.T, count int) {
	t.Helper()
	if values, err := s.FileStorage.List(""); err != nil || len(values) != count {
		t.Errorf("the storage has %d messages (%v), want %d", len(values), err, count)
	}
}

func (w *fakeCluster) dialStored(cfg Config) *Client {
	w.t.Helper()
	cfg.Addrs, cfg.Token = []string{"a:1"}, token
	c, err := dial(context.Background(), cfg, w.connect)
	if err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(func() { c.Close() })
	return c
}

func TestStoredSendsSurviveClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, storage := newFakeCluster(t), newFaultyStorage(t)
		var want, restored []string
		// Each client leaves 6 messages, and the third restores more than its in-flight limit.
		for range 2 {
			w.publish = func(*wire.Publish) (*wire.Error, cut) { return wire.Errorf(wire.CodeOverloaded, "later"), cutNot }
			c := w.dialStored(Config{Storage: storage})
			for range 6 {
				want = append(want, fmt.Sprint("m", len(want)))
				c.Send(t.Context(), Message{Room: "r", ID: want[len(want)-1]}, func(_ Ack, err error) {
					if _, ok := errors.AsType[*Unknown](err); !ok || ErrorCode(err) != "closed" {
						t.Errorf("a send that stays stored ended with %v", err)
					}
				})
			}
			c.Close()
			synctest.Wait()
			storage.expect(t, len(want))
		}
		w.publish = nil
		c := w.dialStored(Config{Storage: storage, InFlight: 4, OnRestored: func(room string, ack Ack, err error) {
			if room != "r" || err != nil {
				t.Errorf("a restored send to %q ended with %v", room, err)
			}
			restored = append(restored, ack.ID)
		}})
		if ack, err := c.Room("r").Send(t.Context(), "new"); err != nil || ack.Seq != 13 {
			t.Errorf("the new send has seq %d (%v), want 13", ack.Seq, err)
		}
		if !slices.Equal(restored, want) {
			t.Errorf("restored %v, want %v", restored, want)
		}
		storage.expect(t, 0)
	})
}

func TestSendAfterCloseIsNotStored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		storage := newFaultyStorage(t)
		c := newFakeCluster(t).dialStored(Config{Storage: storage})
		c.Close()
		for range 30 { // each takes one of two paths at random
			_, err := c.Room("r").Send(t.Context(), "late")
			if _, ok := errors.AsType[*Rejected](err); !ok {
				t.Fatalf("the send ended with %v", err)
			}
		}
		storage.expect(t, 0)
	})
}

func TestStorageFailures(t *testing.T) {
	full := errors.New("the disk is full")
	for _, test := range []struct {
		name        string
		put, delete error
		publish     func(*wire.Publish) (*wire.Error, cut)
		want        string
		sent, left  int
	}{
		{name: "rejected", publish: nth(wire.CodeForbidden), want: "was rejected: forbidden", sent: 1},
		{name: "given up", publish: nth(ignore), want: "is unknown: context deadline exceeded", sent: 1},
		{name: "not stored", put: full, want: "was rejected: unavailable: cannot store the message: the disk is full"},
		{name: "perhaps stored", put: full, delete: full, want: "is unknown: cannot store", left: 1},
		{name: "rejected but not deleted", delete: full, publish: nth(wire.CodeForbidden), want: "is unknown", sent: 1, left: 1},
		{name: "acknowledged but not deleted", delete: full, want: "<nil>", sent: 1, left: 1},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w, storage := newFakeCluster(t), newFaultyStorage(t)
				w.publish, storage.put, storage.delete = test.publish, test.put, test.delete
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				if _, err := w.dialStored(Config{Storage: storage}).Room("r").Send(ctx, "text"); !strings.Contains(fmt.Sprint(err), test.want) {
					t.Errorf("the send ended with %v, want %q", err, test.want)
				}
				if sent := receivedFrames(w, (*wire.Frame).GetPublish); len(sent) != test.sent {
					t.Errorf("sent %d frames, want %d", len(sent), test.sent)
				}
				storage.expect(t, test.left)
			})
		})
	}
}

func TestRestoreSkipsForeignAndDamagedEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, storage := newFakeCluster(t), newFaultyStorage(t)
		first := w.dialStored(Config{Storage: storage})
		first.Close()
		create, _ := (&wire.Frame{Body: &wire.Frame_Create{Create: &wire.Create{Room: "new", ClientMsgId: "c"}}}).MarshalVT()
		own := first.stored.prefix
		for key, value := range map[string][]byte{own + "1": {0xff}, own + "2": {}, own + "3": create, own + "x": create, "other-1": create} {
			if err := storage.Put(key, value); err != nil {
				t.Fatal(err)
			}
		}
		w.dialStored(Config{Storage: storage})
		synctest.Wait()
		if sent := receivedFrames(w, (*wire.Frame).GetCreate); len(sent) != 1 || sent[0].ClientMsgId != "c" {
			t.Errorf("sent %v, want only the intact entry", sent)
		}
		storage.expect(t, 4)

		storage.list = os.ErrPermission
		if _, err := dial(t.Context(), Config{Addrs: []string{"a:1"}, Token: token, Storage: storage}, w.connect); !errors.Is(err, os.ErrPermission) {
			t.Errorf("Dial with an unreadable storage: %v", err)
		}
	})
}

func TestStorageRejectsBadInput(t *testing.T) {
	storage := newFaultyStorage(t)
	for _, key := range []string{"", "../up", "a/b"} {
		if storage.Put(key, nil) == nil || storage.Delete(key) == nil {
			t.Errorf("the key %q is accepted", key)
		}
	}
	err := Config{Addrs: []string{"a:1"}, GuestOf: "app", Storage: storage}.check()
	if bad, ok := errors.AsType[*ConfigError](err); !ok || bad.Field != "Storage" {
		t.Errorf("a guest with a storage: %v", err)
	}
}
