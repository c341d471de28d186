package sites_test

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
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// createOpenApp creates an app in the region fra, and returns its key.
func createOpenApp(w *simcluster.World, name, keyID string) edge.Key {
	w.T.Helper()
	key := edge.Key{ID: keyID, App: name, Secret: []byte("a secret that is long enough for " + keyID)}
	app := directory.App{Name: name, Open: true, Homes: []string{"fra"}, Keys: []directory.Key{{ID: key.ID, Secret: key.Secret}}}
	_, err := admin.ImportApp.Call(w.T.Context(), simcluster.Operating{World: w}, admin.ImportAppArgs{ID: keyID, App: app})
	ok(w.T, err)
	return key
}

// keyringOnDisk opens a node's key ring with the node's own key file.
func keyringOnDisk(w *simcluster.World, id string) *keyring.Ring {
	file := w.Path("gossip.key")
	if w.Enrolled[id].Node != "" {
		file = filepath.Join(w.Path(id), "gossip.key")
	}
	text, err := os.ReadFile(file)
	ok(w.T, err)
	secret, err := base64.StdEncoding.DecodeString(string(text))
	ok(w.T, err)
	ring := keyring.New(secret, w.Path(id), w.Nodes[id].Node.Directory)
	ok(w.T, ring.Load())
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
	return simcluster.Sorted(places)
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
func decodeFolder(w *simcluster.World, id string) decodedFolder {
	f, ring := decodedFolder{}, keyringOnDisk(w, id)
	ok(w.T, fs.WalkDir(os.DirFS(w.Path(id)), ".", func(name string, _ fs.DirEntry, err error) error {
		data, _ := os.ReadFile(filepath.Join(w.Path(id), name)) // a folder has only its name
		f.add("file "+name, name+"\n"+string(data))
		return err
	}))
	ok(w.T, w.Disks[id].Each(func(name string, data []byte) { f.add("disk "+name, string(data)) }))
	w.Nodes[id].Node.EachStored(w.T, func(place, data string) {
		if f.add(place, data); place == "store notes" && data[0] == 'K' {
			app, rest, _ := strings.Cut(data[1:], "\x00")
			plain, err := ring.WithStoreKeys(nil).ForStore(app).OpenData(app, fmt.Sprintf("%x", data[:len(app)+10]), []byte(rest[8:]))
			ok(w.T, err)
			f.add("knowledge", string(plain))
		}
	})
	keys, err := ring.Share(w.Peers[w.PeerIndex(id)].Region)
	ok(w.T, err)
	text, err := json.Marshal([]any{keys, ring.Initial()})
	ok(w.T, err)
	f.add("key ring", string(text))
	return f
}

// A site of the app works is online while the app demo gets every kind of state, and a third app is
// deleted. As a control, the same search finds everything on the cloud's node.
func TestSiteFolderHasOnlyItsApps(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.PrepareStateWorld(t, "fra")
		w.StartAll()
		defer w.Close()
		own, gone := createOpenApp(w.FunctionWorld.BotWorld.World, "works", "works-1"), createOpenApp(w.FunctionWorld.BotWorld.World, "bygone", "bygone-1")
		box := w.AddSite("plant", 1, own.App)[0]
		fillSiteApp(w, own, box)
		w.Fill()
		_, err := erase.App(t.Context(), simcluster.Operating{World: w.World}, gone.App)
		ok(t, err)
		time.Sleep(5 * time.Second)
		if got := w.Nodes[box].Node.Directory().LastDeletion(); got != w.First().Directory().LastDeletion() {
			t.Errorf("the site's last deletion is %d, unlike the cloud's", got)
		}

		site, cloud := decodeFolder(w.FunctionWorld.BotWorld.World, box), decodeFolder(w.FunctionWorld.BotWorld.World, "fra-1")
		for _, marker := range []string{own.App, string(own.Secret), "own-message", "own-file", "own-prompt", "own-model-key", "own-document"} {
			if len(site.find(marker)) == 0 {
				t.Errorf("the site lacks %q of its own app", marker)
			}
		}
		reply, err := json.Marshal(w.Enrolled[box])
		ok(t, err)
		site.add("join reply", string(reply)+string(w.Enrolled[box].Copy))
		foreign := foreignValues(w, cloud)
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
		expectOnlyOwnKeysDerive(w.FunctionWorld.BotWorld.World, box, own.App)
	})
}

// fillSiteApp stores the markers of a site's own app.
func fillSiteApp(w *simcluster.StateWorld, key edge.Key, box string) {
	bot := admin.Bot{Name: "fitter", URL: llmtest.URL, Model: llmtest.Model, System: "own-prompt", Key: "own-model-key"}
	_, err := admin.PutBot.Call(w.T.Context(), w.Operator(), admin.PutBotArgs{App: key.App, Bot: bot})
	ok(w.T, err)
	batch := admin.KnowledgeBatch{Documents: []admin.KnowledgeDocument{{Source: "a", Text: "own-document"}}}
	_, err = admin.AddKnowledge.Call(w.T.Context(), w.Operator(), admin.AddKnowledgeArgs{App: key.App, Base: "help", Batch: batch})
	ok(w.T, err)
	pia := w.DialOf(key, "pia", w.PeerIndex(box))
	defer pia.Close()
	for _, room := range []string{"plant/line", "office"} {
		w.Post(pia, client.Message{Room: room, Content: "own-message"})
	}
	w.SendLabeled(pia, "plant/line", "own-file")
}

// foreignValues returns what a site must not have of the cluster and of the app demo.
func foreignValues(w *simcluster.StateWorld, cloud decodedFolder) map[string]string {
	state, ring := w.First().Directory(), keyringOnDisk(w.FunctionWorld.BotWorld.World, "fra-1")
	values := map[string]string{"the other app's name": "demo", "its issuer": "login.test", "its user": "sdkbot", "the first cluster secret": string(ring.Initial())}
	for _, text := range cloud {
		for _, marker := range simcluster.MarkerText.FindAllString(text.String(), -1) {
			values["the text "+marker] = marker
		}
	}
	if len(values) < 50 {
		w.T.Errorf("the cloud has only %d markers", len(values))
	}
	for _, name := range []string{"demo", "second", directory.SystemApp} {
		app, _ := state.App(name)
		for _, k := range app.Keys {
			values["key "+k.ID+" of "+name] = string(k.Secret)
		}
	}
	keys, err := ring.Share("fra")
	ok(w.T, err)
	for _, s := range keys.Secrets {
		values["cluster secret "+s.ID] = string(s.Value)
	}
	for i, key := range state.GossipKeys().Keys {
		values[fmt.Sprint("gossip key ", i)] = key
	}
	return values
}

// expectOnlyOwnKeysDerive compares the keys that a site node and the cloud derive for each app.
func expectOnlyOwnKeysDerive(w *simcluster.World, box, own string) {
	site, cloud := keyringOnDisk(w, box), keyringOnDisk(w, "fra-1")
	for _, app := range []string{own, "demo", directory.SystemApp} {
		sealed := cloud.WithStoreKeys(nil).ForStore(app).SealData(app, "value", []byte("text"), time.Now())
		_, err := site.WithStoreKeys(nil).ForStore(app).OpenData(app, "value", sealed)
		if signs := slices.Equal(site.App(app)[0], cloud.App(app)[0]); signs != (app == own) || (err == nil) != (app == own) {
			w.T.Errorf("for app %s, the site has the signing key: %v; decrypting its store: %v", app, signs, err)
		}
	}
}
