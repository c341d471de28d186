package e2e

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/evanw/esbuild/pkg/api"
)

const meetingRoom = "meeting"

// meeting is a group call whose participants use the SDK in testdata/group-call.js.
type meeting struct {
	t       *testing.T
	mesh    *mesh
	users   []string // all who will take part, sorted
	present []string // those who should be in the call now, sorted
	pages   []*tab
	pageOf  map[string]*tab
	script  string
}

// callView is what one participant sees and hears.
type callView struct {
	Phase, Reason, Error, Node, Protocol, Microphone string
	Listed, Speaking, Muted, Hears                   []string
	Screen                                           bool
	Packets, Frames                                  int // received, of audio and of the screen
}

// startMeeting starts a cluster with a private group of the users, which the first owns.
func startMeeting(t *testing.T, users ...string) *meeting {
	t.Helper()
	script := api.Build(api.BuildOptions{
		EntryPoints: []string{"testdata/group-call.js"}, Bundle: true, Format: api.FormatIIFE, GlobalName: "meeting",
		Footer: map[string]string{"js": "window.meeting = meeting; undefined"},
	})
	if len(script.Errors) > 0 {
		t.Fatal(script.Errors)
	}
	m := startMesh(t, "--restart-after", "0")
	m.run(t, "rooms", "create", meetingRoom, "--access", "group", "--as", users[0])
	for _, user := range users[1:] {
		m.run(t, "rooms", "add-member", meetingRoom, user)
	}
	code := string(script.OutputFiles[0].Contents)
	return &meeting{t: t, mesh: m, users: users, pageOf: map[string]*tab{}, script: code}
}

// emptyPage is a page of the nodes' origin that runs no script.
func (m *meeting) emptyPage() string { return m.mesh.Nodes[0].Page + "/licenses.txt" }

// prepare limits a tab at emptyPage to "udp" or "tcp", for its sessions and its media.
func (m *meeting) prepare(p *tab, protocol string) *tab {
	m.t.Helper()
	p.script("loads the SDK", m.script)
	p.invoke("prepare", object{"room": meetingRoom, "users": m.users, "protocol": protocol})
	p.clickOn("button") // browsers play audio only after a click
	p.until("may play audio", `() => meeting.hasAudio()`)
	m.pages = append(m.pages, p)
	return p
}

// invoke calls a function of testdata/group-call.js.
func (p *tab) invoke(function string, args ...any) {
	p.t.Helper()
	list, _ := json.Marshal(args) // plain values
	p.script(function, fmt.Sprintf("meeting.%s(...%s)", function, list))
}

// join has a user join at a node. If that fails, the user's client moves to the next.
func (m *meeting) join(p *tab, user string, nodes ...int) {
	m.t.Helper()
	var servers []string
	for _, n := range nodes {
		servers = append(servers, m.mesh.Nodes[n].Page)
	}
	token := strings.TrimSpace(string(m.mesh.run(m.t, "token", user)))
	p.invoke("signIn", user, token, m.mesh.Nodes[nodes[0]].ID, servers)
	p.invoke("join", user)
	m.pageOf[user] = p
	m.present = append(m.present, user)
	slices.Sort(m.present)
}

func (m *meeting) expectGone(user string) {
	m.present = slices.DeleteFunc(m.present, func(other string) bool { return other == user })
}

// do calls a method of a user's GroupCall.
func (m *meeting) do(user, method string) {
	m.t.Helper()
	m.pageOf[user].script(method, fmt.Sprintf("meeting.callOf(%s).%s", quote(user), method))
}

// speak makes some users loud and others 20 dB quieter. The rest are silent.
func (m *meeting) speak(loud, quiet []string) {
	m.t.Helper()
	volumes := map[string]float64{}
	for _, user := range loud {
		volumes[user] = 0.3
	}
	for _, user := range quiet {
		volumes[user] = 0.03
	}
	m.setVolumes(volumes)
}

func (m *meeting) setVolumes(volumes map[string]float64) {
	m.t.Helper()
	for _, p := range m.pages {
		p.invoke("speak", volumes)
	}
}

func (m *meeting) observe() map[string]callView {
	m.t.Helper()
	views := map[string]callView{}
	for _, p := range m.pages {
		if err := json.Unmarshal([]byte(evaluate[string](p, `meeting.observe()`)), &views); err != nil {
			m.t.Fatal(err)
		}
	}
	return views
}

// await waits until a condition has held for each of the users. It need not hold for all at once: a
// loaded machine interrupts one tone or another all the time.
func (m *meeting) await(what string, users []string, holds func(user string, v callView) bool) {
	m.t.Helper()
	began, waiting := time.Now(), slices.Clone(users)
	for poll := time.Tick(100 * time.Millisecond); ; <-poll {
		views := m.observe()
		waiting = slices.DeleteFunc(waiting, func(user string) bool { return holds(user, views[user]) })
		if len(waiting) == 0 {
			m.t.Logf("%s: after %v", what, time.Since(began).Round(10*time.Millisecond))
			return
		}
		droppedOut := slices.ContainsFunc(waiting, func(user string) bool { return views[user].Phase == "ended" })
		if droppedOut || time.Since(began) > within {
			for _, user := range slices.Sorted(maps.Keys(views)) {
				m.t.Logf("%s: %+v", user, views[user])
			}
			m.t.Fatalf("%s: not for %v", what, waiting)
		}
	}
}

func (m *meeting) awaitRoster() {
	m.t.Helper()
	m.await(fmt.Sprint("connected with ", m.present), m.present, func(_ string, v callView) bool {
		return v.Phase == "connected" && slices.Equal(v.Listed, m.present)
	})
}

// awaitVoices waits until everyone hears the loud users and at most three in all, but not themselves.
// One who is loud has a free slot for a quiet voice.
func (m *meeting) awaitVoices(loud ...string) {
	m.t.Helper()
	m.await(fmt.Sprint("hears ", loud), m.present, func(user string, v callView) bool {
		for _, speaker := range loud {
			if speaker != user && !slices.Contains(v.Hears, speaker) {
				return false
			}
		}
		return len(v.Hears) <= 3 && !slices.Contains(v.Hears, user)
	})
}

// awaitScreen waits for further frames, because a frozen screen looks the same.
func (m *meeting) awaitScreen(sharer string) {
	m.t.Helper()
	before := m.observe()
	m.await("sees the screen of "+sharer, m.present, func(user string, v callView) bool {
		if user == sharer {
			return !v.Screen
		}
		return v.Screen && v.Frames > before[user].Frames+2
	})
}
