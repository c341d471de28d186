package recovery

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/atomicfile"
	"github.com/starling-im/starling/room"
)

// RecoveredFolder is the subfolder of a node's data folder that holds salvaged events.
const RecoveredFolder = "recovered"

// recoveredFileName is the format of the file names, with a group and its current epoch.
const recoveredFileName = "group-%d-epoch-%d.jsonl"

// Recovered is an event that only a lost replica had. It is one line of a file in RecoveredFolder.
type Recovered struct {
	App         string `json:"app"`
	Room        string `json:"room"`
	Seq         uint64 `json:"seq"` // another event may have this number now
	User        string `json:"user"`
	Kind        string `json:"kind"`
	Type        string `json:"type,omitempty"`
	Content     string `json:"content"`
	Sealed      []byte `json:"sealed,omitempty"` // replaces Content if that is encrypted
	TS          int64  `json:"ts_ms"`
	ClientMsgID string `json:"client_msg_id"`
	MsgID       string `json:"msg_id"`
	// Metadata and Attachments are the text of their JSON. If that is encrypted, the Sealed fields replace them.
	Metadata          string `json:"metadata,omitempty"`
	Attachments       string `json:"attachments,omitempty"`
	SealedMetadata    []byte `json:"sealed_metadata,omitempty"`
	SealedAttachments []byte `json:"sealed_attachments,omitempty"`
	ForwardedFrom     string `json:"forwarded_from,omitempty"` // the original author
	Subject           string `json:"subject,omitempty"`        // the user whom a message answers or describes
}

// savedID identifies a Recovered.
type savedID struct{ app, room, msgID string }

func (e Recovered) id() savedID { return savedID{e.App, e.Room, e.MsgID} }

func newRecovered(id room.ID, e room.Event) Recovered {
	r := Recovered{
		App: id.App, Room: id.Room, Seq: e.Seq, User: e.User, Kind: e.Kind.String(), Type: e.Type,
		TS: e.TS, ClientMsgID: e.ClientMsgID, MsgID: e.MsgID,
	}
	r.Content, r.Sealed = plainOrSealed(e.Content)
	if d := e.Detail; d != nil {
		r.Metadata, r.SealedMetadata = plainOrSealed(d.Metadata)
		r.Attachments, r.SealedAttachments = plainOrSealed(d.Attachments)
		if e.Kind == room.Message || e.Kind == room.Edit || e.Kind == room.Describe {
			r.Subject = d.Subject
		}
		if d.Forward != nil {
			r.ForwardedFrom = d.Forward.User
		}
	}
	return r
}

// plainOrSealed returns an encrypted text as bytes. It stays encrypted on the disk.
func plainOrSealed(text string) (plain string, sealed []byte) {
	if room.Sealed(text) {
		return "", []byte(text)
	}
	return text, nil
}

func writeRecovered(dataDir string, group uint32, epoch uint64, events []Recovered) error {
	folder := filepath.Join(dataDir, RecoveredFolder)
	if err := os.MkdirAll(folder, 0o700); err != nil {
		return err
	}
	var out bytes.Buffer
	enc := json.NewEncoder(&out)
	for _, e := range events {
		if err := enc.Encode(e); err != nil {
			return err
		}
	}
	return atomicfile.WriteSync(filepath.Join(folder, fmt.Sprintf(recoveredFileName, group, epoch)), out.Bytes())
}

// listRecovered describes the readable files of salvaged events in a node's data folder.
func listRecovered(dataDir, node string) []admin.RecoveredInfo {
	infos := []admin.RecoveredInfo{}
	entries, _ := os.ReadDir(filepath.Join(dataDir, RecoveredFolder)) // usually there is no such folder
	for _, entry := range entries {
		name := entry.Name()
		group, epoch, ok := parseRecoveredName(name)
		if !ok {
			continue
		}
		info := admin.RecoveredInfo{Node: node, File: filepath.Join(RecoveredFolder, name), Group: group, Epoch: epoch}
		var err error
		if info.Rooms, info.Events, err = countRecovered(filepath.Join(dataDir, info.File)); err == nil {
			infos = append(infos, info)
		}
	}
	return infos
}

func parseRecoveredName(name string) (group uint32, epoch uint64, ok bool) {
	_, err := fmt.Sscanf(name, recoveredFileName, &group, &epoch)
	return group, epoch, err == nil && strings.HasSuffix(name, ".jsonl")
}

// countRecovered counts the rooms and events of a file, up to the first invalid line.
func countRecovered(name string) (rooms, events int, err error) {
	f, err := os.Open(name)
	if err != nil {
		return 0, 0, err
	}
	defer f.Close()
	seen := map[room.ID]bool{}
	for lines := bufio.NewReader(f); ; events++ {
		line, err := lines.ReadBytes('\n')
		var e Recovered
		if err != nil || json.Unmarshal(line, &e) != nil {
			return len(seen), events, nil
		}
		seen[room.ID{App: e.App, Room: e.Room}] = true
	}
}
