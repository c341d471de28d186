package sites_test

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/mesh"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// trustWorld has one cloud node with the apps demo and bank, and a site for demo. Its checks send
// requests over the links of the site's node, and so with that node's certificate.
type trustWorld struct {
	*simcluster.World
	cloud, box            *simcluster.TestNode
	cloudGroup, siteGroup uint32
}

var bankVault = room.ID{App: "bank", Room: "vault"}

func startTrustWorld(t *testing.T) *trustWorld {
	w := &trustWorld{World: simcluster.NewWorld(t, "fra"), cloudGroup: 1}
	w.Survive, w.Other = geo.SurviveNone, edge.Key{ID: "bank-1", App: "bank", Secret: []byte(strings.Repeat("b", 32))}
	w.Start("fra-1")
	id := w.AddSite("plant", 1, "demo")[0]
	w.cloud, w.box = w.Nodes["fra-1"].Node, w.Nodes[id].Node
	w.siteGroup = w.cloud.Directory().SiteGroups("plant")[0].ID
	ok(t, w.cloud.Commit(t.Context(), messageTo(bankVault, "gold")))
	return w
}

func messageTo(id room.ID, text string) room.Command {
	return room.Command{ID: id, Kind: room.Message, User: "u", ClientMsgID: text, Content: text, Access: room.Open}
}

func proposalFrame(group uint32, command []byte) *wire.Frame {
	return &wire.Frame{Body: &wire.Frame_Propose{Propose: &wire.Propose{Group: group, Command: command}}}
}

func untrusted(err error) bool {
	return wire.Code(err) == wire.CodeForbidden && strings.Contains(err.Error(), "not trusted")
}

// refuses checks that the cloud refuses a frame from the box, in both kinds of session.
func (w *trustWorld) refuses(what string, f *wire.Frame) {
	w.T.Helper()
	for _, bulk := range []bool{false, true} {
		if answer, err := w.box.AskPeer(w.T.Context(), "fra-1", f, bulk); !untrusted(err) {
			w.T.Errorf("%s from the site: %v, %v", what, answer, err)
		}
	}
}

// withholds checks that the cloud does not send a frame to the box.
func (w *trustWorld) withholds(what string, f *wire.Frame) {
	w.T.Helper()
	if answer, err := w.cloud.AskPeer(w.T.Context(), w.box.ID(), f, false); !untrusted(err) {
		w.T.Errorf("%s to the site: %v, %v", what, answer, err)
	}
}

// targetRoom is the room that requests name, with its group.
type targetRoom struct {
	room.ID
	group uint32
}

// aim fills all fields of a request, and points those that name something at the target.
func (target targetRoom) aim(name string, v reflect.Value) {
	switch {
	case !v.CanSet():
	case v.Type() == reflect.TypeFor[json.RawMessage]():
		v.SetBytes(directory.Encode(directory.Change{Expel: directory.Expel(target.App, "u", 1, 2)}))
	case name == "Command":
		v.SetBytes(messageTo(target.ID, "x").Append(nil))
	case v.Kind() == reflect.String:
		text, named := map[string]string{"App": target.App, "Apps": target.App, "Room": target.Room, "Region": "fra", "Node": "fra-1"}[name]
		if v.SetString("x"); named {
			v.SetString(text)
		}
	case name == "Group" && v.CanUint():
		v.SetUint(uint64(target.group))
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			target.aim(v.Type().Field(i).Name, v.Field(i))
		}
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		target.aim(name, v.Elem())
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		target.aim(name, v.Index(0))
	case v.Kind() == reflect.Map && name == "Apps":
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(reflect.ValueOf(target.App), reflect.Zero(v.Type().Elem()))
	}
}

func (w *trustWorld) tryOperations(target targetRoom) {
	// These have no argument that could name an app or the directory.
	aimless := []string{peerop.Node.Name, peerop.Level.Name, peerop.Sign.Name, peerop.SiteDirectory.Name, peerop.Keyring.Name, peerop.AwaitChanges.Name}
	if target.group != 0 {
		aimless = append(aimless, peerop.Leader.Name, peerop.Spread.Name)
	}
	between := 0
	for _, spec := range admin.Specs() {
		if spec.Permission.Node == admin.ReachNone {
			w.refuses(spec.Name, simcluster.QueryFrame(&wire.Query{What: spec.Name, App: target.App}))
			continue
		}
		between++
		q, err := w.cloud.Request(spec.Name, func(args any) { target.aim("", reflect.ValueOf(args).Elem()) })
		ok(w.T, err)
		if !slices.Contains(aimless, spec.Name) {
			w.refuses(spec.Name, simcluster.QueryFrame(q))
		} else if answer, err := w.box.AskPeer(w.T.Context(), "fra-1", simcluster.QueryFrame(q), false); untrusted(err) || strings.Contains(string(answer.GetAnswer().GetJson()), `"bank`) {
			w.T.Errorf("%s: %s, %v", spec.Name, answer.GetAnswer().GetJson(), err)
		}
		if text := q.App + fmt.Sprint(q.Args); strings.Contains(text, target.App) || strings.Contains(text, target.Room) {
			w.withholds(spec.Name, simcluster.QueryFrame(q))
		}
	}
	unlisted := simcluster.QueryFrame(&wire.Query{What: "added.later.here", App: "demo"})
	w.refuses("a new operation", unlisted)
	w.withholds("a new operation", unlisted)
	w.T.Logf("%v: tried %d operations, %d of them between nodes; %d cannot name it", target.ID, len(admin.Specs()), between, len(aimless))
}

// eachBody calls visit with a new message for each field of its oneof "body", and with that field.
func eachBody[M protoreflect.ProtoMessage](zero M, visit func(name string, m M, body any)) {
	fields := zero.ProtoReflect().Descriptor().Oneofs().ByName("body").Fields()
	for i := range fields.Len() {
		m := zero.ProtoReflect().New()
		visit(string(fields.Get(i).Name()), m.Interface().(M), m.Mutable(fields.Get(i)).Message().Interface())
	}
}

func (w *trustWorld) tryFrames(target targetRoom) {
	eachBody(new(wire.Frame), func(name string, f *wire.Frame, body any) {
		if name != "ping" && name != "compression" && name != "unfollow" { // these concern only the session
			target.aim("", reflect.ValueOf(body).Elem())
			w.refuses("the frame "+name, f)
			w.withholds("the frame "+name, f)
		}
	})
}

// tryCommands proposes commands that name the site's own app, but would affect others.
func (w *trustWorld) tryCommands() {
	own := room.ID{App: "demo", Room: "r"}
	for _, c := range []room.Command{{ID: own, Kind: room.Renew, Placement: 9}, {ID: own, Kind: room.Scrub}, room.PurgeApp("demo", 99), {ID: own, Kind: 100}, {ID: own, Kind: 200}} {
		w.refuses("the command "+c.Kind.String(), proposalFrame(w.cloudGroup, c.Append(nil)))
	}
	w.refuses("a command of a later release", proposalFrame(w.cloudGroup, []byte{99, 1, 1}))
	w.refuses("a command for group 0", proposalFrame(0, messageTo(own, "x").Append(nil)))
	fence := proposalFrame(w.cloudGroup, room.Command{ID: own, Kind: room.Claim, Placement: 1 << 40}.Append(nil))
	if _, err := w.box.AskPeer(w.T.Context(), "fra-1", fence, false); wire.Code(err) != wire.CodeStale {
		w.T.Errorf("a claim with a future placement: %v", err)
	}
}

func (w *trustWorld) tryChanges() {
	changes := []directory.Change{
		{DeleteApp: "demo"},
		{PutKey: directory.AppKey{App: "demo", Key: directory.Key{ID: "k", Secret: w.Key.Secret}}},
		{SetApp: directory.AppSettings{App: "demo", Was: directory.Settings{Quota: directory.Quota{Sends: 1}}}},
		{PutSite: directory.Site{Name: "plant", Apps: []string{"bank", "demo"}}},
		{PutNode: directory.Node{ID: w.box.ID(), Region: "fra"}},
		{PutGroup: directory.GroupReplicas{Replicas: directory.Replicas{Voters: []string{w.box.ID()}}}},
	}
	for i := range reflect.TypeFor[directory.Change]().NumField() {
		var c directory.Change
		field := reflect.ValueOf(&c).Elem().Field(i)
		if (targetRoom{bankVault, w.cloudGroup}).aim("Node", field); field.CanUint() {
			field.SetUint(1)
		}
		if c.PutGroup.Voters != nil {
			c.PutGroup.ID = w.cloudGroup
		}
		changes = append(changes, c)
	}
	for _, c := range changes {
		text := directory.Encode(c)
		w.refuses(string(text), simcluster.QueryFrame(peerop.SiteChange.Query(peerop.SiteChangeArgs{ID: "1", User: "u", Change: text})))
	}
}

// send opens a stream from the box to the cloud, and writes to it.
func (w *trustWorld) send(kind byte, data []byte) *mesh.Stream {
	s, err := w.box.OpenStream(w.T.Context(), "fra-1", kind)
	ok(w.T, err)
	ok(w.T, s.SetReadDeadline(time.Now().Add(time.Second)))
	_, err = s.Write(data)
	ok(w.T, err)
	return s
}

// tryRaft sends every kind of Raft message with a higher epoch, which would stop a replica.
func (w *trustWorld) tryRaft(group uint32) {
	const high = 1 << 50
	b := wire.AppendMessage(nil, &wire.RaftMessage{Body: &wire.RaftMessage_Life{Life: &wire.NodeLife{Life: high, SeenLife: high}}})
	eachBody(new(wire.RaftMessage), func(name string, m *wire.RaftMessage, body any) {
		if beats, is := body.(*wire.Beats); is {
			beats.Beats = []*wire.Beat{{Group: group, Term: high, Epoch: high}}
		}
		if m.Group, m.Epoch, m.Id = group, high, 1; name != "life" {
			b = wire.AppendMessage(b, m)
		}
		if name == "snapshot" {
			s := w.send(mesh.StreamSnapshot, wire.AppendMessage(nil, m))
			defer s.Close()
			if reply, err := wire.NewReader(s, wire.NodeFrame).Raft(); !strings.Contains(reply.GetError(), "not trusted") {
				w.T.Errorf("a snapshot of group %d: %v, %v", group, reply, err)
			}
		}
	})
	s := w.send(mesh.StreamRaft, b)
	defer s.Close()
	if _, err := s.Read(make([]byte, 1)); errors.Is(err, io.EOF) {
		w.T.Error("the cloud closed the Raft stream, so it may not have read the messages")
	}
	if err := w.cloud.AddLearner(w.T.Context(), group, w.box.ID()); !untrusted(err) {
		w.T.Errorf("adding the box to group %d: %v", group, err)
	}
}

func (w *trustWorld) tryFiles() {
	const ref = `{"app":"bank","room":"vault","file":"00"}`
	for request, body := range map[string]string{
		"GET /objects/c/files/a/f/r": "", "PUT /objects/c/files/a/f/r": "x", "POST /added/later": "",
		"POST /copies/v1/survey": "[" + ref + "]", "POST /copies/v1/fetch": ref, "POST /copies/v1/verify": ref,
	} {
		s := w.send(mesh.StreamFiles, fmt.Appendf(nil, "%s HTTP/1.1\r\nHost: n\r\nContent-Length: %d\r\n\r\n%s", request, len(body), body))
		response, err := http.ReadResponse(bufio.NewReader(s), nil)
		ok(w.T, err)
		if text, _ := io.ReadAll(response.Body); !strings.Contains(string(text), "only with the files of its apps") {
			w.T.Errorf("%s: %s %s", request, response.Status, text)
		}
		_ = s.Close()
	}
	if written, _ := filepath.Glob(w.Path("fra-1/files/c")); len(written) > 0 {
		w.T.Errorf("the site has written %v", written)
	}
}

// plantRooms writes other apps' rooms into the site's own log, of which the cloud has a replica.
func (w *trustWorld) plantRooms() {
	teller := w.DialOf(w.Other, "teller", 0)
	defer simcluster.CloseAll(teller)
	seen := w.Observe(w.T.Context(), teller, bankVault.Room)
	before := w.cloud.Entries(w.siteGroup)
	for i := range 30 { // beyond the heads of the real rooms
		for _, id := range []room.ID{bankVault, {App: "bank", Room: "planted"}, {App: directory.SystemApp, Room: directory.SystemRoom}} {
			c := messageTo(id, fmt.Sprint(i))
			c.Content, c.Placement = string(directory.Encode(directory.Change{DeleteApp: "bank"})), 1<<20
			ok(w.T, w.box.CommitIn(w.T.Context(), w.siteGroup, c))
		}
	}
	time.Sleep(15 * time.Second)
	if w.cloud.Entries(w.siteGroup) < before+90 {
		w.T.Fatal("the cloud's replica has not applied the site's entries")
	}
	rooms, err := teller.Query(w.T.Context(), admin.Rooms.Name)
	if events := seen.Events(w.T); err != nil || len(events) != 1 || strings.Contains(string(rooms), "planted") {
		w.T.Errorf("the bank's user sees the events %q and the rooms %s, %v", events, rooms, err)
	}
	if parts, err := w.cloud.CopyRooms(w.T.Context(), &wire.Copy{Group: w.siteGroup}); !strings.Contains(fmt.Sprint(err), "invalid answer") {
		w.T.Errorf("a backup would contain %v, %v", parts, err)
	}
}

// With a site node's certificate, everything that nodes send each other is tried against another
// app and against the directory. The lists come from the declarations and the schemas.
func TestSiteNodeIsRefusedEverythingElse(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := startTrustWorld(t)
		defer w.StopAll()
		time.Sleep(10 * time.Second) // until the directory is at rest
		version, groups := w.cloud.Directory().Version(), w.cloud.RaftStates(0, w.cloudGroup)
		w.plantRooms()
		for _, target := range []targetRoom{{bankVault, w.cloudGroup}, {room.ID{App: directory.SystemApp, Room: directory.SystemRoom}, 0}} {
			w.tryOperations(target)
			w.tryFrames(target)
			w.tryRaft(target.group)
		}
		w.tryCommands()
		w.tryChanges()
		w.tryFiles()
		// From an ordinary node, this report of a deletion would pause the writes of all apps.
		s := w.send(mesh.StreamRelay, wire.AppendMessage(nil, &wire.Frame{Id: 1, LastDeletion: 9, LastReused: 9, Body: &wire.Frame_Ping{Ping: &wire.Ping{}}}))
		_, err := wire.NewReader(s, wire.NodeFrame).Frame()
		ok(t, errors.Join(err, s.Close()))

		ok(t, w.cloud.Commit(t.Context(), messageTo(room.ID{App: "bank", Room: "new"}, "open")))
		if got := w.cloud.ContentsOf(t, bankVault); !slices.Equal(got, []string{"gold"}) {
			t.Errorf("the bank's room has %q", got)
		}
		if now := w.cloud.RaftStates(0, w.cloudGroup); !maps.Equal(now, groups) || w.cloud.Directory().Version() != version {
			t.Errorf("the groups went from %v to %v, and the directory from version %d to %d", groups, now, version, w.cloud.Directory().Version())
		}
	})
}
