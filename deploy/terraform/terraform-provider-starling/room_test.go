package main

import (
	"bufio"
	"cmp"
	"net/http"
	"os"
	"strings"
	"testing"
)

func newsRoom(settings string) string {
	return block("room", "news", `app = "demo"`, `name = "news"`, `owner = "ann"`, `access = "group"`, "settings = { "+settings+" }")
}

// TestRoomTypo corrects a mistake that the plan finds, and continues after changes that fail halfway.
func TestRoomTypo(t *testing.T) {
	w := newWorkspace(startMesh(t, "--regions", "fra"))
	w.refuses(newsRoom(`history_visibility = "join"`), `invalid history_visibility "join"`)

	w.intercept(`"title"`, func(rw http.ResponseWriter, _ func()) { rw.WriteHeader(http.StatusServiceUnavailable) })
	w.fails(newsRoom(`picture = "p", title = "News"`), "setting title")
	good := newsRoom(`title = "News", topic = "", history_visibility = "joined"`)
	w.apply(good)
	w.shows("rooms show news --app demo", `"News"`, `"hides_history":true`, "!picture")

	// Reverting a change that failed halfway also reverts its first half.
	w.intercept(`"title"`, func(rw http.ResponseWriter, _ func()) { rw.WriteHeader(http.StatusServiceUnavailable) })
	w.fails(newsRoom(`picture = "p", title = "Latest"`), "setting title")
	w.shows("rooms show news --app demo", "picture")
	w.apply(good)
	w.shows("rooms show news --app demo", `"News"`, `"hides_history":true`, "!picture")
	w.apply(newsRoom(""))
	w.shows("rooms show news --app demo", `!"News"`)
}

// TestRoomIsNotLost tries the changes for which Terraform would delete a room and then fail.
func TestRoomIsNotLost(t *testing.T) {
	w := newWorkspace(startMesh(t, "--regions", "fra"))
	good := newsRoom(`title = "News"`)
	with := func(old, new string) string { return strings.Replace(good, old, new, 1) }
	w.apply(with(`name = "news"`, `name = "nwes"`))
	w.apply(good)
	w.refuses(with(`name = "news"`, `name = "nwes"`), "would delete room demo/news", "deleted")
	w.refuses(with(`"demo"`, `"dmeo"`), "would delete room demo/news", "dmeo")
	w.refuses(with(`"news" {`, `"latest" {`), "demo/news cannot be replaced", "moved block")
	w.refuses(with(`"demo"`, "terraform_data.app.output")+`resource "terraform_data" "app" { input = "demo" }`, "must be known during the plan")
	w.write("main.tf", good)
	w.terraform("cannot be replaced", "plan", "-refresh=false", "-replace=starling_room.news")
	w.terraform("", "taint", "starling_room.news")
	w.refuses(good, "terraform untaint")
	w.terraform("", "untaint", "starling_room.news")

	// Another configuration cannot take over a room that is in use.
	request := fields{"room": "news", "actAs": "ann", "content": "hello"}
	w.must("", w.api().callIn(t.Context(), "demo", "MessageService/SendMessage", request, &struct{}{}))
	newWorkspace(w.started).fails(good, "import it with the ID demo/news")

	w.apply(shopApp() + with(`"demo"`, "starling_app.shop.name"))
	w.shows("rooms show news --app shop", `"News"`)
}

// TestInterruptedCreation stops Terraform after the cluster has created something, and before the response.
func TestInterruptedCreation(t *testing.T) {
	m := startMesh(t, "--regions", "fra")
	for _, c := range []struct {
		signal          os.Signal
		request, config string
	}{{os.Interrupt, `"homes"`, shopApp("guests = true")}, {os.Kill, "ACCESS_GROUP", newsRoom(`title = "News"`)}} {
		w := newWorkspace(m)
		created, stopped := make(chan struct{}), make(chan struct{})
		w.intercept(c.request, func(_ http.ResponseWriter, forward func()) {
			forward()
			close(created)
			<-stopped
		})
		w.write("main.tf", c.config)
		cmd := w.command("apply", "-auto-approve")
		out, err := cmd.StdoutPipe()
		w.must("", cmp.Or(err, cmd.Start()))
		go func() {
			defer close(stopped)
			for lines := bufio.NewScanner(out); lines.Scan() && !strings.Contains(lines.Text(), "Stopping operation"); {
			}
		}()
		select {
		case <-created:
		case <-stopped:
			t.Fatal("Terraform ended before the request")
		}
		w.must("", cmd.Process.Signal(c.signal))
		<-stopped
		_ = cmd.Wait() // it has failed
		w.has(w.apply(c.config), "0 destroyed")
	}
	w := newWorkspace(m)
	w.shows("apps show shop", `"guests":true`)
	w.shows("rooms show news --app demo", `"News"`)
}

// TestRoomRulesMatchCluster requires that the plan accepts exactly the settings that the cluster accepts.
func TestRoomRulesMatchCluster(t *testing.T) {
	m := startMesh(t, "--regions", "fra").api()
	values := map[string][]string{
		"history_visibility": {"all", "join"}, "default_notify": {"all", "mentions", "none"}, "receipts": {"off", "on"},
		"slow_s": {"86400", "86401", "-1"}, "keep_s": {"4294967295", "4294967296", "1h"}, "keep_messages": {"5", "five"}, "hold": {"case 7"},
		"title": {strings.Repeat("x", maxSettingBytes), strings.Repeat("x", maxSettingBytes+1)}, strings.Repeat("n", maxNameBytes+1): {"x"},
		"needs.pin": {"outsider", "invited", "member", "moderator", "admin", "owner", "banned", "mod"}, "needs.create": {"admin"}, "needs.delete": {"admin"},
		"needs.action": {"admin"}, "needs.edit": {"admin"}, "needs.leave": {"admin"},
	}
	for _, p := range permissions {
		values["needs."+p] = append(values["needs."+p], "admin")
	}
	for _, access := range []string{"open", "members", "group", "channel", "live"} {
		if err := createRoom(t.Context(), m, &room{App: "demo", Name: access, Owner: new("ann"), Access: &access}); err != nil {
			t.Fatal(err)
		}
		for name, list := range values {
			for _, value := range list {
				cluster := m.callIn(t.Context(), "demo", "RoomService/SetSetting", fields{"room": access, "name": name, "value": value}, &struct{}{})
				if plan := checkRoomSetting(access, name, value); (plan == nil) != (cluster == nil) {
					t.Errorf("%s = %.20q in a room of the type %s: the plan says %v, the cluster %v", name, value, access, plan, cluster)
				}
			}
		}
	}
}
