package privacy_test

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
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// search looks for markers everywhere. The places are "api METHOD REQUEST", "webhook", "metrics",
// "store ROOM", "cache ROOM", "folder", "backup" and "disk".
func search(w *simcluster.StateWorld) (found simcluster.Sightings, reads map[string]string) {
	w.T.Helper()
	found, reads = simcluster.Sightings{}, w.ReadAll()
	for key, response := range reads {
		found.Scan("api "+key, response)
	}
	w.Hooked.Take()
	w.Try("ReplayHook", `{"name":"events","room":"team","fromSeq":1}`)
	time.Sleep(2 * time.Second)
	found.Scan("webhook", w.Hooked.Take())
	for id, r := range w.Nodes {
		metrics := httptest.NewRecorder()
		r.Node.Metrics().ServeHTTP(metrics, httptest.NewRequest(http.MethodGet, "/metrics", nil))
		found.Scan("metrics", metrics.Body.String())
		r.Node.EachStored(w.T, found.Scan)
		eachFile(w, w.Path(id), func(data []byte) { found.Scan("folder", string(data)) })
		ok(w.T, w.Disks[id].Each(func(_ string, data []byte) { found.Scan("disk", string(data)) }))
	}

	archive := w.T.TempDir()
	_, err := backup.Open(blob.Folder(archive), nil).Create(w.T.Context(), simcluster.Operated{TestNode: w.First()}, backup.CreateOptions{})
	ok(w.T, err)
	decoder, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1))
	ok(w.T, err)
	defer decoder.Close()
	eachFile(w, archive, func(data []byte) {
		if frame := bytes.Index(data, []byte("\x28\xb5\x2f\xfd")); frame >= 0 {
			data, err = decoder.DecodeAll(data[frame:], nil)
			ok(w.T, err)
		}
		found.Scan("backup", string(data))
	})
	return found, reads
}

func eachFile(w *simcluster.StateWorld, dir string, visit func(data []byte)) {
	ok(w.T, filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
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
func checkFieldsMarked(w *simcluster.StateWorld) {
	marked := map[protoreflect.FullName]bool{}
	for method, requests := range w.Requests {
		for _, text := range requests {
			request := dynamicpb.NewMessage(simcluster.APISchema()[method].Input())
			ok(w.T, protojson.Unmarshal([]byte(text), request))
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
				w.T.Errorf("stateWorld.fill puts no marker into %s", f.FullName())
			}
		}
	}
	for method, c := range simcluster.APICalls {
		if c.Kind == simcluster.FillsContent {
			check(simcluster.APISchema()[method].Input())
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
			marked[f.FullName()] = marked[f.FullName()] || simcluster.MarkerText.MatchString(simcluster.Compact(only.Interface()))
		case f.IsList():
			for i := range value.List().Len() {
				noteMarkedFields(value.List().Get(i).Message(), marked)
			}
		default:
			noteMarkedFields(value.Message(), marked)
		}
	}
}
