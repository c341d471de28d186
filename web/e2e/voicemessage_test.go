package e2e

import (
	"testing"

	"github.com/chromedp/chromedp/kb"
)

const (
	recordButton = `.starling-composer [aria-label="Record a voice message"]`
	voicePlayer  = ".starling-message .starling-voice"
)

// observePlayers records the page's audio elements, which are not in the document.
func (p *tab) observePlayers() *tab {
	p.t.Helper()
	p.script("observes its players", `{
		window.players = []
		window.Audio = class extends Audio { constructor() { super(); players.push(this) } }
	}; undefined`)
	return p
}

// record starts a recording in a part of the page, and lets it run for two seconds.
func (p *tab) record(part string) {
	p.t.Helper()
	p.clickOn(part + " " + recordButton)
	p.until("records", `() => /^0:(0[2-9]|[1-5])/.test(document.querySelector('.starling-recorder [role=timer]')?.innerText)`)
}

func (p *tab) releasesMicrophone() {
	p.t.Helper()
	p.until("releases the microphone", `() => tracks.length && tracks.every((track) => track.readyState === 'ended')`)
}

// playToEnd plays the voice message in a part of the page, and checks that its file has sound and a duration.
func (p *tab) playToEnd(part string) {
	p.t.Helper()
	p.clickOn(part + " " + voicePlayer + " button")
	p.until("plays to the end", `(selector) => {
		const {played, duration, error} = players.at(-1) ?? {}, player = document.querySelector(selector)
		if (player.dataset.phase === 'failed') throw new Error('it cannot play: ' + error?.message)
		return duration > 1 && played.length && played.end(played.length - 1) > duration - 0.3 &&
			player.dataset.phase === 'paused' && player.innerText.includes('0:00 /')
	}`, part+" "+voicePlayer)
	peak := evaluate[float64](p, `(async () => {
		const file = await (await fetch(players.at(-1).src)).arrayBuffer()
		const sound = await new OfflineAudioContext(1, 1, 48000).decodeAudioData(file)
		return sound.getChannelData(0).reduce((peak, sample) => Math.max(peak, sample))
	})()`)
	if peak < 0.02 {
		p.t.Errorf("%s hears silence: the peak is %f", p.name, peak)
	}
}

// A voice message that is recorded in Chromium plays in Firefox, and the other way round in a thread.
func TestVoiceMessageAcrossBrowsers(t *testing.T) {
	t.Parallel()
	c := startChat(t)
	zoeTab := c.open(zoe, teamRoom).observeMedia().observePlayers()
	joseTab := browseFirefox(t, jose.name, c.link(jose, teamRoom))
	joseTab.waitFor(recordButton)
	joseTab.observeMedia().observePlayers()

	zoeTab.record(".starling-room")
	zoeTab.click("Send voice message")
	zoeTab.releasesMicrophone()
	joseTab.waitFor(voicePlayer)
	if evaluate[bool](joseTab, `players.length > 0`) {
		t.Error("the page loaded the audio before it was played")
	}
	joseTab.playToEnd(".starling-room")
	joseTab.script("seeks", `{
		const slider = document.querySelector('.starling-voice input')
		slider.value = 1
		slider.dispatchEvent(new Event('input', {bubbles: true}))
	}`)
	joseTab.until("has moved", `() => !players[0].seeking && Math.abs(players[0].currentTime - 1) < 0.1`)

	zoeTab.say("answer below")
	for _, p := range []*tab{joseTab, zoeTab} {
		p.action("answer below", "Reply in thread")
	}
	joseTab.record(".starling-thread")
	joseTab.click("Send voice message")
	joseTab.releasesMicrophone()
	zoeTab.playToEnd(".starling-thread")
}

// A recording outlasts a change of room and a failed upload, and the keyboard is enough to use it.
func TestVoiceMessageRecorder(t *testing.T) {
	t.Parallel()
	c := startChat(t)
	other := c.group("Elsewhere", zoe, jose)
	c.send(jose, other, "how did it go?")
	p := c.open(zoe, other).observeMedia().observePlayers()
	const loaded = `performance.getEntriesByType('resource').some(({name}) => name.includes('app-voice-messages-'))`
	if evaluate[bool](p, loaded) {
		t.Error("the page loaded the recorder before it was used")
	}

	p.script("denies the microphone", `void (window.beforeCapture = () => Promise.reject(new DOMException('', 'NotAllowedError')))`)
	p.clickOn(recordButton)
	p.shows(".starling-composer [role=alert]", "The microphone is blocked")
	p.until("has loaded the recorder", `() => `+loaded)
	p.click("Discard recording")
	p.script("allows the microphone", `delete window.beforeCapture`)

	p.type_("a draft")
	p.action("how did it go?", "Reply")
	p.record(".starling-room")
	p.focuses("Stop recording")
	p.check("voice-recording")
	p.clickOn(`[data-room="` + teamRoom + `"]`)
	p.sees("Recording stopped")
	p.releasesMicrophone()
	p.click("Elsewhere")
	p.typeIn(".starling-recorder input", kb.ArrowRight+kb.ArrowRight)
	p.until("has moved by a fifth", `() => {
		const {value, max} = document.activeElement
		return Math.abs(value - Math.min(max / 5, 10)) < 0.01
	}`)
	p.typeIn(".starling-recorder .starling-voice button", " ")
	p.until("listens from there", `() => players[0]?.played.length && players[0].played.start(0) > 0.2`)

	c.cli("apps", "quota", "myapp", "--file-size", "100")
	p.click("Send voice message")
	p.waitFor(".starling-message[data-status=failed]")
	p.hasDraft("a draft")
	p.focuses("Write a message")
	c.cli("apps", "quota", "myapp", "--file-size", "10000000")
	p.click("Retry")
	p.shows(".starling-message[data-status=sent]:has(.starling-voice) .starling-quote", "how did it go?")
	p.until("previews it without a file name", `(room) => document.querySelector(room).textContent.endsWith('Voice message')`,
		`[data-room="`+other+`"] .starling-preview`)

	p.record(".starling-room")
	p.keys("\r")
	p.focuses("Play")
	p.check("voice-message")
	p.click("Discard recording")
	p.releasesMicrophone()
	p.waitFor(recordButton)
}
