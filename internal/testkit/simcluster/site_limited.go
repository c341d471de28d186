package simcluster

import (
	"bytes"
	"fmt"
	"image"
	"image/png"
	"log/slog"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/room"
)

// LimitedWorld has a cloud node with the user kai, and the limited site plant with the user pia.
type LimitedWorld struct {
	*HomesWorld
	logs     SyncBuffer
	Kai, Pia *client.Client
}

// WithLimitedSite runs a test for both places in which homes are stored.
func WithLimitedSite(t *testing.T, test func(*testing.T, *LimitedWorld)) {
	t.Parallel()
	t.Run("directory", func(t *testing.T) { RunLimitedSite(t, false, test) })
	t.Run("inboxes", func(t *testing.T) { RunLimitedSite(t, true, test) })
}

// RunLimitedSite runs a test on a cluster with the limited site "plant".
func RunLimitedSite(t *testing.T, outgrown bool, test func(*testing.T, *LimitedWorld)) {
	synctest.Test(t, func(t *testing.T) {
		w := &LimitedWorld{HomesWorld: &HomesWorld{World: NewWorld(t, "fra")}}
		defer w.Close()
		w.Survive, w.Log = geo.SurviveNode, slog.NewTextHandler(&w.logs, nil)
		w.Start("fra-1")
		w.Kai = w.SignIn(ViaCloud, edge.Claims{User: "kai"})
		w.Rename(w.Kai, "Kai")
		w.SetProfileSetting("user_search=users") // so that the site keeps copies of profiles
		w.AddLimitedSite("plant")
		if outgrown {
			w.Outgrow()
		}
		w.Pia = w.SignInAt(ViaBox, "pia")
		w.AwaitHome("pia", "plant")
		test(t, w)
	})
}

func (w *World) AddLimitedSite(name string) string {
	w.AwaitDirectory("feature level 4", func(s *directory.State) bool { return s.Level() >= directory.LevelDerivedLists })
	args := w.SiteArgs(name, 1, "demo")
	args.Options.Limited = true
	return w.addSiteWith(args)[0]
}

// KeyAt returns the key with which "apps chat-link" signs on a node.
func (w *World) KeyAt(node int) edge.Key {
	app, _ := w.Nodes[w.Peers[node].ID].Node.Directory().App("demo")
	return edge.Key{App: app.Name, ID: app.Keys[0].ID, Secret: app.Keys[0].Secret}
}

func (w *LimitedWorld) SignInWith(key edge.Key, node int, claims edge.Claims) *client.Client {
	defer func(usual edge.Key) { w.Key = usual }(w.Key)
	w.Key = key
	return w.SignIn(node, claims)
}

// SignInAt opens a chat link of a site.
func (w *LimitedWorld) SignInAt(node int, user string) *client.Client {
	return w.SignInWith(w.KeyAt(node), node, edge.Claims{User: user, Home: w.Peers[node].Region})
}

// StatusFor returns the HTTP status with which a node answers a token.
func (w *World) StatusFor(key edge.Key, claims edge.Claims, node int, method, body string) int {
	api := w.Backend(key, claims, node)
	defer api.HTTP.CloseIdleConnections()
	response, err := api.HTTP.Post(api.URL+"/"+string(APISchema()[method].Parent().FullName())+"/"+method, "application/json", strings.NewReader(body))
	OK(w.T, err)
	defer response.Body.Close()
	return response.StatusCode
}

func (w *LimitedWorld) ExpectTexts(c *client.Client, name string, want ...string) {
	w.T.Helper()
	w.Expect(fmt.Sprint(name, want), func() string {
		page, err := c.History(w.Soon(), name, 0, 100)
		if err != nil {
			return err.Error()
		}
		var texts []string
		for _, e := range page.Events {
			if e.Content != "" {
				texts = append(texts, e.Content)
			}
		}
		return fmt.Sprint(name, texts)
	})
}

func (w *LimitedWorld) ExpectSeen(o *Observer, text string) {
	w.T.Helper()
	w.Expect(text, func() string {
		if all := strings.Join(o.Events(w.T), "\n"); !strings.Contains(all, text) {
			return all
		}
		return text
	})
}

func (w *LimitedWorld) ExpectNoRefusals() {
	for _, line := range regexp.MustCompile(`.*(request of a site|not trusted|invalid answer).*`).FindAllString(w.logs.Take(), 10) {
		w.T.Error(line)
	}
}

func (w *LimitedWorld) ExpectProfiles() {
	w.Rename(w.Pia, "Pia")
	w.ExpectName(w.Kai, "pia", "Pia")
	w.ExpectName(w.Pia, "kai", "Kai")
	var picture bytes.Buffer
	OK(w.T, png.Encode(&picture, image.NewGray(image.Rect(0, 0, 8, 8))))
	for _, c := range []*client.Client{w.Kai, w.Pia} {
		p, err := c.SetAvatar(w.Soon(), "", bytes.NewReader(picture.Bytes()))
		OK(w.T, err)
		w.ExpectURLStatus("the avatar of "+c.User(), ViaCloud, http.StatusOK, p.Avatar)
		w.ExpectURLStatus("the avatar of "+c.User(), ViaBox, http.StatusOK, p.Avatar)
	}
}

// SubscribeAtBox follows a room from its start, and returns a function that gives all texts so far.
func (w *LimitedWorld) SubscribeAtBox(name string) func() string {
	var texts SyncBuffer
	hub, all := w.Nodes[w.Peers[ViaBox].ID].Node.Parts.Hub, ""
	go func() {
		for ctx := w.T.Context(); ctx.Err() == nil; time.Sleep(10 * time.Millisecond) {
			r, err := hub.Follow(room.ID{App: "demo", Room: name}, 0)
			if err != nil {
				continue
			}
			for err == nil {
				var events [][]byte
				events, err = r.Next(ctx)
				_, _ = texts.Write(slices.Concat(events...))
			}
			r.Close()
		}
	}()
	return func() string { all += texts.Take(); return all }
}
