package mesh_test

import (
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/core/keyring"
	"github.com/starling-im/starling/internal/feature/bot/llm/llmtest"
	"github.com/starling-im/starling/internal/feature/retention/erase"
)

// createOpenApp creates an app in the region fra, and returns its key.
func (w *world) createOpenApp(name, keyID string) edge.Key {
	w.t.Helper()
	key := edge.Key{ID: keyID, App: name, Secret: []byte("a secret that is long enough for " + keyID)}
	app := directory.App{Name: name, Open: true, Homes: []string{"fra"}, Keys: []directory.Key{{ID: key.ID, Secret: key.Secret}}}
	_, err := admin.ImportApp.Call(w.t.Context(), operating{w}, admin.ImportAppArgs{ID: keyID, App: app})
	ok(w.t, err)
	return key
}

// keyringOnDisk opens a node's key ring with the node's own key file.
func (w *world) keyringOnDisk(id string) *keyring.Ring {
	file := w.path("gossip.key")
	if w.enrolled[id].Node != "" {
		file = filepath.Join(w.path(id), "gossip.key")
	}
	text, err := os.ReadFile(file)
	ok(w.t, err)
	secret, err := base64.StdEncoding.DecodeString(string(text))
	ok(w.t, err)
	ring := keyring.New(secret, w.path(id), w.nodes[id].node.Directory)
	ok(w.t, ring.Load())
	return ring
}

// decodedFolder is all that can be read from a node's data, by place.
type decodedFolder map[string]*strings.Builder

func (f decodedFolder) add(place, data string) {
	if f[place] == nil {
		f[place] = new(strings.Builder)
	}
	f[place].WriteString(data + "\n")
}

// find returns the places that have a value as it is, in hex or in base64.
func (f decodedFolder) find(value string) (places []string) {
	b := []byte(value)
	forms := []string{hex.EncodeToString(b), base64.RawStdEncoding.EncodeToString(b), base64.RawURLEncoding.EncodeToString(b)}
	for place, text := range f {
		if hasValue(text.String(), value) || slices.ContainsFunc(forms, func(form string) bool { return strings.Contains(text.String(), form) }) {
			places = append(places, place)
		}
	}
	return sorted(places)
}

var longBase64 = regexp.MustCompile(`\\n|[A-Za-z0-9+/]{32,}={0,2}`) // in JSON, \n separates the lines of PEM

// hasValue reports whether a text contains a value. The base64 of keys and certificates can spell a
// short value by chance, so that is searched in their decoded bytes.
func hasValue(text, value string) bool {
	if found := strings.Contains(text, value); !found || len(value) > 5 {
		return found
	}
	return strings.Contains(longBase64.ReplaceAllStringFunc(text, func(run string) string {
		data, err := base64.StdEncoding.DecodeString(run)
		if err != nil || run == strings.ToLower(run) { // such as a path
			return run
		}
		return string(data)
	}), value)
}

// decodeFolder returns a node's files with their names, the records of its store including deleted
// ones, and the plaintext of what the node has encrypted.
func (w *world) decodeFolder(id string) decodedFolder {
	f, ring := decodedFolder{}, w.keyringOnDisk(id)
	ok(w.t, fs.WalkDir(os.DirFS(w.path(id)), ".", func(name string, _ fs.DirEntry, err error) error {
		data, _ := os.ReadFile(filepath.Join(w.path(id), name)) // a folder has only its name
		f.add("file "+name, name+"\n"+string(data))
		return err
	}))
	ok(w.t, w.disks[id].Each(func(name string, data []byte) { f.add("disk "+name, string(data)) }))
	w.nodes[id].node.EachStored(w.t, func(place, data string) {
		if f.add(place, data); place == "store notes" && data[0] == 'K' {
			app, rest, _ := strings.Cut(data[1:], "\x00")
			plain, err := ring.WithStoreKeys(nil).ForStore(app).OpenData(app, fmt.Sprintf("%x", data[:len(app)+10]), []byte(rest[8:]))
			ok(w.t, err)
			f.add("knowledge", string(plain))
		}
	})
	keys, err := ring.Share(w.peers[w.peerIndex(id)].Region)
	ok(w.t, err)
	text, err := json.Marshal([]any{keys, ring.Initial()})
	ok(w.t, err)
	f.add("key ring", string(text))
	return f
}

// A site of the app works is online while the app demo gets every kind of state, and a third app is
// deleted. As a control, the same search finds everything on the cloud's node.
func TestSiteFolderHasOnlyItsApps(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := prepareStateWorld(t, "fra")
		w.startAll()
		defer w.close()
		own, gone := w.createOpenApp("works", "works-1"), w.createOpenApp("bygone", "bygone-1")
		box := w.addSite("plant", 1, own.App)[0]
		w.fillSiteApp(own, box)
		w.fill()
		_, err := erase.App(t.Context(), operating{w.world}, gone.App)
		ok(t, err)
		time.Sleep(5 * time.Second)
		if got := w.nodes[box].node.Directory().LastDeletion(); got != w.first().Directory().LastDeletion() {
			t.Errorf("the site's last deletion is %d, unlike the cloud's", got)
		}

		site, cloud := w.decodeFolder(box), w.decodeFolder("fra-1")
		for _, marker := range []string{own.App, string(own.Secret), "own-message", "own-file", "own-prompt", "own-model-key", "own-document"} {
			if len(site.find(marker)) == 0 {
				t.Errorf("the site lacks %q of its own app", marker)
			}
		}
		reply, err := json.Marshal(w.enrolled[box])
		ok(t, err)
		site.add("join reply", string(reply)+string(w.enrolled[box].Copy))
		foreign := w.foreignValues(cloud)
		foreign["the deleted app's name"], foreign["the deleted app's key"] = gone.App, string(gone.Secret)
		for what, value := range foreign {
			if places := site.find(value); len(places) > 0 {
				t.Errorf("the site has %s in %q", what, places)
			}
			if len(cloud.find(value)) == 0 {
				t.Errorf("the search does not find %s in the cloud", what)
			}
		}
		t.Logf("searched %d places for %d values", len(site), len(foreign))
		w.expectOnlyOwnKeysDerive(box, own.App)
	})
}

// fillSiteApp stores the markers of a site's own app.
func (w *stateWorld) fillSiteApp(key edge.Key, box string) {
	bot := admin.Bot{Name: "fitter", URL: llmtest.URL, Model: llmtest.Model, System: "own-prompt", Key: "own-model-key"}
	_, err := admin.PutBot.Call(w.t.Context(), w.operator(), admin.PutBotArgs{App: key.App, Bot: bot})
	ok(w.t, err)
	batch := admin.KnowledgeBatch{Documents: []admin.KnowledgeDocument{{Source: "a", Text: "own-document"}}}
	_, err = admin.AddKnowledge.Call(w.t.Context(), w.operator(), admin.AddKnowledgeArgs{App: key.App, Base: "help", Batch: batch})
	ok(w.t, err)
	pia := w.dialOf(key, "pia", w.peerIndex(box))
	defer pia.Close()
	for _, room := range []string{"plant/line", "office"} {
		w.post(pia, client.Message{Room: room, Content: "own-message"})
	}
	w.sendLabeled(pia, "plant/line", "own-file")
}

// foreignValues returns what a site must not have of the cluster and of the app demo.
func (w *stateWorld) foreignValues(cloud decodedFolder) map[string]string {
	state, ring := w.first().Directory(), w.keyringOnDisk("fra-1")
	values := map[string]string{"the other app's name": "demo", "its issuer": "login.test", "its user": "sdkbot", "the first cluster secret": string(ring.Initial())}
	for _, text := range cloud {
		for _, marker := range markerText.FindAllString(text.String(), -1) {
			values["the text "+marker] = marker
		}
	}
	if len(values) < 50 {
		w.t.Errorf("the cloud has only %d markers", len(values))
	}
	for _, name := range []string{"demo", "second", directory.SystemApp} {
		app, _ := state.App(name)
		for _, k := range app.Keys {
			values["key "+k.ID+" of "+name] = string(k.Secret)
		}
	}
	keys, err := ring.Share("fra")
	ok(w.t, err)
	for _, s := range keys.Secrets {
		values["cluster secret "+s.ID] = string(s.Value)
	}
	for i, key := range state.GossipKeys().Keys {
		values[fmt.Sprint("gossip key ", i)] = key
	}
	return values
}

// expectOnlyOwnKeysDerive compares the keys that a site node and the cloud derive for each app.
func (w *world) expectOnlyOwnKeysDerive(box, own string) {
	site, cloud := w.keyringOnDisk(box), w.keyringOnDisk("fra-1")
	for _, app := range []string{own, "demo", directory.SystemApp} {
		sealed := cloud.WithStoreKeys(nil).ForStore(app).SealData(app, "value", []byte("text"), time.Now())
		_, err := site.WithStoreKeys(nil).ForStore(app).OpenData(app, "value", sealed)
		if signs := slices.Equal(site.App(app)[0], cloud.App(app)[0]); signs != (app == own) || (err == nil) != (app == own) {
			w.t.Errorf("for app %s, the site has the signing key: %v; decrypting its store: %v", app, signs, err)
		}
	}
}
