//go:build compat

package compat

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"testing"

	"github.com/starling-im/starling/directory"
)

// TestStoredData has each earlier release write a data folder and a backup, and reads both
// with the new binary.
func TestStoredData(t *testing.T) {
	forReleases(t, directory.LevelInitial, checkFreshData)
}

func checkFreshData(t *testing.T, r release) {
	s := newScenario(t, r.build(t), r.level, "fra")
	s.checkStored(s.store())
}

// store leaves a stopped node with a webhook backlog, and a backup. It returns the results of
// read.txt and unarchived.txt.
func (s *scenario) store() (stored, folderOnly []result) {
	s.backend.down.Store(true)
	s.fill()
	stored, folderOnly = s.readSettled(), s.play("unarchived")
	s.do("backup create --to backups --key backup.key")
	s.kill("fra-1")
	return stored, folderOnly
}

// checkStored reads what store has left with the new binary.
func (s *scenario) checkStored(stored, folderOnly []result) {
	s.t.Run("data folder", func(t *testing.T) { checkDataFolder(t, s, slices.Concat(stored, folderOnly)) })
	s.t.Run("backup", func(t *testing.T) { checkBackup(t, s, stored) })
}

// readSettled plays read.txt until two passes agree, so that background work has finished.
func (s *scenario) readSettled() []result {
	results := s.play("read") // on a busy machine, one pass can take as long as eventually waits
	eventually(s.t, "stored data to settle", func() error {
		previous := results
		if results = s.play("read"); !reflect.DeepEqual(previous, results) {
			return fmt.Errorf("read.txt printed %v, and then %v", previous, results)
		}
		return nil
	})
	return results
}

func checkDataFolder(t *testing.T, old *scenario, stored []result) {
	c := *old.cluster
	c.t, c.cli = t, current(t)
	s := &scenario{cluster: &c, backend: old.backend, vars: old.vars}
	s.backend.down.Store(false)
	s.start("fra-1", current(t))
	if old.lasting {
		s.retry("clock confirm") // the node may have been off for years
	}
	s.waitReady("fra-1")
	s.requireData(stored)

	s.do("files get team " + s.vars["FILE"] + " --as bob --to copy.png")
	if readFile(t, s.dir, "copy.png") != readFile(t, s.dir, "picture.png") {
		t.Error("the attachment differs from the uploaded file")
	}
	events := stored[slices.IndexFunc(stored, func(r result) bool { return r.Line == "export team --app demo" })].Values
	backlog := 0
	for _, e := range events {
		event := e.(map[string]any)
		if !slices.Contains([]any{"message", "edit", "recall", "react"}, event["kind"]) {
			continue // the webhook of write.txt does not subscribe to it
		}
		backlog++
		eventually(t, "the webhook backlog", func() error {
			if _, ok := s.backend.received.Load(fmt.Sprint("team ", event["seq"])); !ok {
				return fmt.Errorf("event %v was not delivered", event)
			}
			return nil
		})
	}
	if backlog < 10 {
		t.Errorf("the backlog had %d events, want at least 10", backlog)
	}
	s.requireAppend(len(events))
	s.requireOldRepliesRead()
}

// requireOldRepliesRead requires a new reply to be the only unread one in the thread of write.txt.
func (s *scenario) requireOldRepliesRead() {
	s.retry("threads list --as alice --app demo") // it needs the current feature level
	s.do("messages send team again --thread 6 --as bob --app demo")
	eventually(s.t, "alice's thread", func() error {
		got, err := s.step("threads list --as alice --app demo")
		if err != nil {
			return err
		}
		want, _ := decodeAll(`{"thread":6,"replies":2,"unread_replies":1}`)
		return contains("output", got.Values, want)
	})
}

// checkBackup restores the backup into a new cluster, after some commands.
func checkBackup(t *testing.T, old *scenario, stored []result, before ...string) {
	s := &scenario{cluster: newCluster(t, current(t), "fra", readFile(t, old.dir, "content-keys"), "--app", "unrelated"), vars: old.vars}
	for _, line := range before {
		s.retry(line)
	}
	archive := fmt.Sprintf(" --from %s --key %s", filepath.Join(old.dir, "backups"), filepath.Join(old.dir, "backup.key"))
	s.do("backup verify" + archive)
	s.retry("backup restore --live" + archive)
	s.requireData(stored)
}

// requireData runs each stored line again and requires the output to contain what it did before.
func (s *scenario) requireData(stored []result) {
	for _, want := range stored {
		if want.Line == "apps show works" {
			// Up to 0.7.0, --team stored "users" by itself. Level 8 reads that as the default, and prints no value.
			delete(want.Values[0].([]any)[0].(map[string]any), "user_search")
		}
		if len(want.Values) == 0 {
			s.t.Errorf("%s: the earlier release printed nothing to compare", want.Line)
		}
		eventually(s.t, want.Line, func() error {
			got, err := s.step(want.Line)
			if err != nil {
				return err
			}
			return contains("output", got.Values, want.Values)
		})
	}
}

// requireAppend requires the next message in room team to follow the event with seq head.
func (s *scenario) requireAppend(head int) {
	var ack struct{ Seq int }
	must(s.t, s.query("messages send team next --as bob --app demo", &ack))
	if ack.Seq != head+1 {
		s.t.Errorf("the next message has seq %d, want %d", ack.Seq, head+1)
	}
}

// contains returns nil if the JSON value got equals want, except for added object keys.
func contains(path string, got, want any) error {
	switch want := want.(type) {
	case map[string]any:
		if got, ok := got.(map[string]any); ok {
			for key := range want {
				if err := contains(path+"."+key, got[key], want[key]); err != nil {
					return err
				}
			}
			return nil
		}
	case []any:
		if got, ok := got.([]any); ok && len(got) == len(want) {
			for i := range want {
				if err := contains(fmt.Sprintf("%s[%d]", path, i), got[i], want[i]); err != nil {
					return err
				}
			}
			return nil
		}
	default:
		if got == want {
			return nil
		}
	}
	is, _ := json.Marshal(got)
	was, _ := json.Marshal(want)
	return fmt.Errorf("%s is %s, was %s", path, is, was)
}

func TestContains(t *testing.T) {
	const stored = `{"seq":1,"tags":["a","b"]}`
	for text, want := range map[string]string{
		`{"seq":1,"tags":["a","b"],"added":true}`: "<nil>",
		`{"seq":2,"tags":["a","b"]}`:              "output.seq is 2, was 1",
		`{"tags":["a","b"]}`:                      "output.seq is null, was 1",
		`{"seq":1,"tags":["b","a"]}`:              `output.tags[0] is "b", was "a"`,
		`{"seq":1,"tags":["a","b","b"]}`:          `output.tags is ["a","b","b"], was ["a","b"]`,
	} {
		values, err := decodeAll(text + stored)
		must(t, err)
		if got := fmt.Sprint(contains("output", values[0], values[1])); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}
