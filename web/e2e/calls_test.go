package e2e

import (
	"strings"
	"syscall"
	"testing"
	"time"
)

// observeMedia records the page's tracks and its latest connection. A test can delay or refuse a
// device with beforeCapture.
func (p *tab) observeMedia() *tab {
	p.t.Helper()
	p.script("observes its media", `{
		window.tracks = []
		window.RTCPeerConnection = class extends RTCPeerConnection { constructor(config) { super(config); window.peer = this } }
		for (const name of ['getUserMedia', 'getDisplayMedia']) {
			const capture = navigator.mediaDevices[name].bind(navigator.mediaDevices)
			navigator.mediaDevices[name] = async (wanted) => {
				await window.beforeCapture?.(wanted)
				// Small frames are cheap, and noise suppression would remove the fake microphone's tone.
				const stream = await capture({
					video: wanted.video && {...wanted.video, width: 320, frameRate: 5},
					audio: wanted.audio && {...wanted.audio, echoCancellation: false, noiseSuppression: false, autoGainControl: false},
				})
				tracks.push(...stream.getTracks())
				return stream
			}
		}
		window.received = async () => {
			const stats = await peer.getStats(), all = [...stats.values()]
			const inbound = (kind) => all.find((s) => s.type === 'inbound-rtp' && s.kind === kind)
			const pair = stats.get(all.find((s) => s.type === 'transport')?.selectedCandidatePairId) ?? all.find((s) => s.selected)
			const {url, relayProtocol} = stats.get(pair?.localCandidateId) ?? {}
			return {frames: inbound('video')?.framesDecoded ?? 0, energy: inbound('audio')?.totalAudioEnergy ?? 0, url, relayProtocol}
		}
	}; undefined`)
	return p
}

func (p *tab) inCallPhase(phase string) {
	p.t.Helper()
	p.waitFor(".starling-call[data-phase=" + phase + "]")
}

// exchangeMedia waits until each tab decodes further video and audio, and shows the video.
func exchangeMedia(tabs ...*tab) {
	for _, p := range tabs {
		p.t.Helper()
		p.inCallPhase("connected")
		p.script("counts its media", `received().then((now) => { window.before = now })`)
	}
	for _, p := range tabs {
		p.until("decodes video", `async () => (await received()).frames > before.frames + 2 && document.querySelector('video[data-source=remote]')?.videoWidth`)
		p.until("decodes audio", `async () => (await received()).energy > before.energy + 0.001`)
	}
}

func videoCall(caller, callee *tab) {
	caller.t.Helper()
	caller.click("Video call")
	callee.click("Answer with video")
	exchangeMedia(caller, callee)
}

// leaveCall waits until the tabs have no call, connection or device.
func leaveCall(tabs ...*tab) {
	for _, p := range tabs {
		p.t.Helper()
		p.until("releases its devices", `() => !document.querySelector('.starling-call:not([data-phase=ended])') &&
			tracks.every((track) => track.readyState === 'ended') && (!window.peer || peer.signalingState === 'closed')`)
	}
}

func hangUp(p, other *tab) {
	p.t.Helper()
	p.click("Hang up")
	leaveCall(p, other)
}

// After the README's first command, alice calls bob. The call survives the node that relays it.
// Both use the same node, so the browsers have no second relay and must restart ICE.
func TestCallInDevCluster(t *testing.T) {
	t.Parallel()
	m := startMesh(t, "--restart-after", "0")
	alice, bob := m.open(t, "alice", 0, "dm/5/alice/bob").observeMedia(), m.open(t, "bob", 0, "lobby").observeMedia()
	videoCall(alice, bob)
	relay := evaluate[string](alice, `received().then(({url}) => url)`)
	for _, n := range m.Nodes {
		if !strings.Contains(relay, n.QUIC[strings.LastIndex(n.QUIC, ":"):]+"?") {
			continue
		}
		t.Log("alice is at", alice.valueOf(`document.querySelector(".badge").innerText`))
		m.signal(t, n.PID, syscall.SIGKILL)
		killed := time.Now()
		for _, p := range []*tab{alice, bob} {
			p.until("uses another relay", `async (old) => (await received()).url?.startsWith(old.split('?')[0]) === false`, relay)
		}
		exchangeMedia(alice, bob)
		t.Logf("media resumed %v after %s was killed", time.Since(killed).Round(100*time.Millisecond), n.ID)
		hangUp(bob, alice)
		return
	}
	t.Fatalf("the relay %q is none of the nodes", relay)
}

func TestCalls(t *testing.T) {
	t.Parallel()
	c, room := startChat(t), direct(zoe, jose)
	caller, callee, phone := c.open(zoe, room).observeMedia(), c.open(jose, room).observeMedia(), c.open(jose, teamRoom).observeMedia()
	const loaded = `performance.getEntriesByType('resource').some(({name}) => name.includes('app-calls-'))`
	caller.waitFor(`[aria-label="Video call"]`)
	if evaluate[bool](caller, loaded) {
		t.Error("the page loaded the call's code before a call")
	}

	caller.click("Video call")
	phone.sees("Incoming video call")
	caller.until("has loaded the call's code", `() => `+loaded)
	callee.click("Answer with video")
	leaveCall(phone)
	exchangeMedia(caller, callee)
	useCallControls(caller, callee)
	hangUp(caller, callee)
	callee.until("sees the duration", `() => /^Video call · \d+:\d\d$/.test(document.querySelector('.starling-call-summary').innerText)`)

	caller.click("Voice call")
	callee.inCallPhase("incoming")
	phone.click("Decline")
	caller.sees("Voice call · Declined")
	leaveCall(caller, callee, phone)
	phone.goTo("about:blank")

	callWithoutMicrophone(caller, callee)
	callEachOther(caller, callee)
	callee.click("More")
	callee.click("Block " + zoe.name)
	callee.click("Block")
	leaveCall(caller, callee)
}

// A push rings while the chat is closed, and the page that a click opens can answer.
func TestCallRingsByPush(t *testing.T) {
	t.Parallel()
	c, room := startChat(t, "--hook-networks", "127.0.0.0/8"), direct(zoe, jose)
	c.cli("push", "setup", "webpush", "--subject", "mailto:ops@example.com", "--app", "myapp")
	chat, service := c.url+"/chat/myapp/", startPushService(t)
	callee := openWithPush(t, c.node, service.pushManager(), c.link(zoe, teamRoom))
	callee.toggleNotifications(true)
	callee.goTo(chat + "licenses.txt")
	deliver, caller := callee.pushDeliverer(chat), c.open(jose, room)
	caller.click("Voice call")
	deliver(service.next("Voice call").payload, true)
	callee.until("rings", `async () => (await (await navigator.serviceWorker.ready).getNotifications())[0]?.requireInteraction`)
	callee.goTo(chat + "?room=" + room)
	callee.click("Answer")
	caller.inCallPhase("connected")
	callee.showsNotifications()
}

func useCallControls(p, other *tab) {
	p.click("Mute microphone")
	other.sees("Their microphone is off")
	p.click("Choose devices")
	for _, kind := range []string{"audioinput", "videoinput", "audiooutput"} {
		p.waitFor("[name=" + kind + "]")
		p.script("chooses the last "+kind, `{
			const list = document.querySelector('[name=`+kind+`]')
			window.chosen = list.value = list.lastChild.value
			list.dispatchEvent(new Event('change'))
		}`)
		p.until("uses that device", `() => [document.querySelector('.starling-call audio').sinkId, ...peer.getSenders().map((s) => s.track?.getSettings().deviceId)].includes(chosen)`)
	}
	p.until("is still muted", `() => !peer.getSenders()[0].track.enabled`)
	p.check("call")
	p.click("Mute microphone")
	p.clickOn(`[aria-label="Share screen"]`)
	p.until("sends the screen, and has closed the camera", `() => peer.getSenders()[1].track?.getSettings().displaySurface && tracks.filter((t) => t.readyState === 'live').length === 2`)
	exchangeMedia(other)
	other.click("Enlarge video")
	other.shoot("call-enlarged.png", 390, 800)
	p.click("Share screen")
	other.until("shows no frozen frame", `() => !document.querySelector('video[data-source=remote]')`)
}

func callWithoutMicrophone(p, denied *tab) {
	denied.script("denies the microphone", `void (window.beforeCapture = () => Promise.reject(new DOMException('', 'NotAllowedError')))`)
	denied.click("Voice call")
	denied.shows("[data-phase=ended]", "The microphone is blocked")
	p.click("Voice call")
	denied.click("Answer")
	denied.shows("[data-phase=incoming]", "The microphone is blocked")
	denied.check("call-ringing")

	// The user allows it only after the caller has given up.
	denied.holdDevices()
	denied.click("Answer")
	hangUp(p, denied)
	denied.sees("Voice call · Missed")
	denied.script("allows the microphone", `tracks.length = 0; allowDevices()`)
	denied.until("closes it at once", `() => tracks[0]?.readyState === 'ended'`)
}

// holdDevices acts as a permission prompt that stays open until the page calls allowDevices.
func (p *tab) holdDevices() {
	p.script("is asked for permission", `{ const allowed = new Promise((allow) => { window.allowDevices = allow }); window.beforeCapture = () => allowed }; undefined`)
}

func callEachOther(withVideo, without *tab) {
	const count = `document.querySelectorAll('.starling-call-summary').length`
	before, both := evaluate[int](without, count), []*tab{withVideo, without}
	for i, button := range []string{"Video call", "Voice call"} {
		both[i].holdDevices()
		both[i].click(button)
		both[i].inCallPhase("starting")
	}
	for _, p := range both {
		p.script("allows its devices", `allowDevices()`)
	}
	exchangeMedia(without)
	without.until("has not opened its camera", `() => !tracks.some((t) => t.kind === 'video' && t.readyState === 'live')`)
	without.click("Camera")
	exchangeMedia(withVideo)
	for _, p := range both {
		p.until("has one call", `(want) => `+count+` === want && document.querySelectorAll('.starling-call').length === 1`, before+1)
	}
}
