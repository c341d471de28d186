package mesh_test

import (
	"bytes"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/klauspost/compress/zstd"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
)

// sightings maps markers, as scope.name, to the places that have them.
type sightings map[string][]string

func (s sightings) scan(place, text string) {
	for _, m := range markerText.FindAllStringSubmatch(text, -1) {
		if marker := m[1] + "." + m[2]; !slices.Contains(s[marker], place) {
			s[marker] = append(s[marker], place)
		}
	}
}

// search looks for markers everywhere. The places are "api METHOD REQUEST", "webhook", "metrics",
// "store ROOM", "cache ROOM", "folder", "backup" and "disk".
func (w *stateWorld) search() (found sightings, reads map[string]string) {
	w.t.Helper()
	found, reads = sightings{}, w.readAll()
	for key, response := range reads {
		found.scan("api "+key, response)
	}
	w.hooked.take()
	w.try("ReplayHook", `{"name":"events","room":"team","fromSeq":1}`)
	time.Sleep(2 * time.Second)
	found.scan("webhook", w.hooked.take())
	for id, r := range w.nodes {
		metrics := httptest.NewRecorder()
		r.node.Metrics().ServeHTTP(metrics, httptest.NewRequest(http.MethodGet, "/metrics", nil))
		found.scan("metrics", metrics.Body.String())
		r.node.EachStored(w.t, found.scan)
		w.eachFile(w.path(id), func(data []byte) { found.scan("folder", string(data)) })
		ok(w.t, w.disks[id].Each(func(_ string, data []byte) { found.scan("disk", string(data)) }))
	}

	archive := w.t.TempDir()
	_, err := backup.Open(blob.Folder(archive), nil).Create(w.t.Context(), operated{w.first()}, backup.CreateOptions{})
	ok(w.t, err)
	decoder, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1))
	ok(w.t, err)
	defer decoder.Close()
	w.eachFile(archive, func(data []byte) {
		if frame := bytes.Index(data, []byte("\x28\xb5\x2f\xfd")); frame >= 0 {
			data, err = decoder.DecodeAll(data[frame:], nil)
			ok(w.t, err)
		}
		found.scan("backup", string(data))
	})
	return found, reads
}

func (w *stateWorld) eachFile(dir string, visit func(data []byte)) {
	ok(w.t, filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err == nil && e.Type().IsRegular() {
			var data []byte
			data, err = os.ReadFile(path)
			visit(data)
		}
		if os.IsNotExist(err) {
			return nil
		}
		return err
	}))
}

// unmarkedFields are the text fields of requests that need no marker of their own, by name or as Message.name.
var unmarkedFields = []string{
	// IDs, which never hold a user's text. One client_msg_id has a marker anyway.
	"room", "rooms", "user", "users", "members", "other", "act_as", "subject", "client_msg_id", "message_id", "file_id", "trace",
	// Values of a fixed form. An avatar is encoded again, and an upload's type must fit its content.
	"history_visibility", "sha256", "provider", "notify", "environment", "p256dh", "auth", "SetAvatarRequest.image", "BeginUploadRequest.mime",
	// One of the APNs topics that the app has configured.
	"RegisterPushDeviceRequest.topic",
	// An import makes the same events as SetSetting, ReactToMessage and EndStream.
	"Message.setting", "Message.reaction", "Message.reactions", "Message.stream",
}

// checkFieldsMarked fails if fill has left a text field of a user's request without a marker.
func (w *stateWorld) checkFieldsMarked() {
	marked := map[protoreflect.FullName]bool{}
	for method, requests := range w.requests {
		for _, text := range requests {
			request := dynamicpb.NewMessage(apiSchema()[method].Input())
			ok(w.t, protojson.Unmarshal([]byte(text), request))
			noteMarkedFields(request, marked)
		}
	}
	var check func(protoreflect.MessageDescriptor)
	check = func(m protoreflect.MessageDescriptor) {
		for i := range m.Fields().Len() {
			switch f := m.Fields().Get(i); {
			case slices.Contains(unmarkedFields, string(f.Name())), slices.Contains(unmarkedFields, string(m.Name()+"."+f.Name())):
			case hasFields(f):
				check(f.Message())
			case !marked[f.FullName()] && (f.Kind() == protoreflect.StringKind || f.Kind() == protoreflect.BytesKind || f.Message() != nil):
				w.t.Errorf("stateWorld.fill puts no marker into %s", f.FullName())
			}
		}
	}
	for method, c := range apiCalls {
		if c.kind == fillsContent {
			check(apiSchema()[method].Input())
		}
	}
}

// hasFields reports whether a field is a message with a schema, as opposed to a map or free JSON.
func hasFields(f protoreflect.FieldDescriptor) bool {
	return f.Message() != nil && !f.IsMap() && !strings.HasSuffix(string(f.Message().FullName()), ".Struct")
}

func noteMarkedFields(m protoreflect.Message, marked map[protoreflect.FullName]bool) {
	for f, value := range m.Range {
		switch {
		case !hasFields(f):
			only := m.New()
			only.Set(f, value)
			marked[f.FullName()] = marked[f.FullName()] || markerText.MatchString(compact(only.Interface()))
		case f.IsList():
			for i := range value.List().Len() {
				noteMarkedFields(value.List().Get(i).Message(), marked)
			}
		default:
			noteMarkedFields(value.Message(), marked)
		}
	}
}
