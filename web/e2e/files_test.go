package e2e

import (
	"image"
	"image/color"
	"image/png"
	"os"
	"path/filepath"
	"testing"
)

// picture writes a PNG, and returns where it is.
func picture(t *testing.T) string {
	t.Helper()
	is := image.NewRGBA(image.Rect(0, 0, 640, 400))
	for x := range 640 {
		for y := range 400 {
			is.Set(x, y, color.RGBA{uint8(x / 3), uint8(y / 2), 160, 255})
		}
	}
	name := filepath.Join(t.TempDir(), "sunset.png")
	f, err := os.Create(name)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if err := png.Encode(f, is); err != nil {
		t.Fatal(err)
	}
	return name
}

// attach adds a file to the draft.
func (p *tab) attach(file string) {
	p.t.Helper()
	p.chooseFile(".starling-room .starling-composer input[type=file]", file)
	p.waitFor(".starling-uploads")
}

// bring has the user drop a file on a part of the page, or paste it there.
func (p *tab) bring(how, on, name, text string) {
	p.t.Helper()
	p.script(how+"s "+name, `{
		const all = new DataTransfer()
		all.items.add(new File([`+quote(text)+`], `+quote(name)+`))
		const how = `+quote(how)+`
		const event = how === 'drop' ? new DragEvent(how, {dataTransfer: all, bubbles: true, cancelable: true})
			: Object.assign(new Event(how, {bubbles: true, cancelable: true}), {clipboardData: all}) // Firefox's ClipboardEvent takes no files
		document.querySelector(`+quote(on)+`).dispatchEvent(event)
	}`)
}

// recordMedia drops a silent WAV file and a short WebM film on the room.
const recordMedia = `(async () => {
	const all = new DataTransfer(), canvas = document.createElement('canvas'), context = canvas.getContext('2d')
	all.items.add(new File(['RIFF', Uint32Array.of(836), 'WAVEfmt ', Uint32Array.of(16, 0x10001, 8000, 8000, 0x80001), 'data', Uint32Array.of(800), new Uint8Array(800)], 'sound.wav', {type: 'audio/wav'}))
	const recorder = new MediaRecorder(canvas.captureStream(), {mimeType: 'video/webm;codecs=vp8'}), chunks = []
	recorder.ondataavailable = ({data}) => data.size && chunks.push(data)
	recorder.start(50)
	while (chunks.length < 3) {
		context.fillRect(0, 0, 300, 150)
		await new Promise(requestAnimationFrame)
	}
	await new Promise((stopped) => { recorder.onstop = stopped; recorder.stop() })
	all.items.add(new File(chunks, 'film.webm', {type: 'video/webm'}))
	document.querySelector('.starling-log').dispatchEvent(new DragEvent('drop', {dataTransfer: all, bubbles: true, cancelable: true}))
})()`

// Users choose, drop and paste files. Pictures are shown, others come by a link.
func TestFiles(t *testing.T) {
	t.Parallel()
	c := startChat(t)
	zoeTab, joseTab := c.open(zoe, teamRoom), c.open(jose, teamRoom)
	joseTab.resize(1360, 850, 2)
	zoeTab.attach(picture(t))
	zoeTab.bring("drop", ".starling-log", "plan.txt", "leave at dawn")
	zoeTab.bring("paste", ".starling-room .starling-composer textarea", "draft.txt", "not meant to be sent")
	zoeTab.click("Remove draft.txt")
	zoeTab.say("for tomorrow") // waits for the uploads
	joseTab.until("sees one message with the text and both files", `() => {
		const all = document.querySelectorAll('.starling-message')
		return all.length === 1 && all[0].innerText.includes('for tomorrow') && all[0].querySelectorAll('.starling-files > button').length === 2
	}`)
	zoeTab.attach(picture(t))
	zoeTab.press("Enter")
	joseTab.until("sees sharp pictures", `() => {
		const all = [...document.querySelectorAll('.starling-picture img[alt="sunset.png"]')]
		return all.length === 2 && all[1].width === 320 && all.every((img) => img.naturalWidth >= img.width * devicePixelRatio)
	}`)
	zoeTab.bring("paste", ".starling-room .starling-composer textarea", "answer.txt", "not before noon")
	zoeTab.shows(".starling-uploads", "answer.txt")
	zoeTab.press("Enter")
	joseTab.shows(".starling-file", "answer.txt")
	joseTab.script("opens it", `window.open = (url) => { window.opened = url }; [...document.querySelectorAll('.starling-file')].at(-1).click()`)
	joseTab.until("gets it", `async () => window.opened && (await (await fetch(opened)).text()) === 'not before noon'`)
	joseTab.click("sunset.png")
	joseTab.until("sees it in the lightbox", `() => document.querySelector('.starling-lightbox img')?.naturalWidth === 640`)
	joseTab.check("lightbox")
	joseTab.click("Close")
	zoeTab.script("records a sound and a film", recordMedia)
	zoeTab.say("to play")
	joseTab.until("can play both", `() => ['audio', 'video'].every((player) => document.querySelector(player)?.readyState > 0)`)
	joseTab.shoot("files.png", 1200, 800)

	c.cli("apps", "quota", "myapp", "--file-size", "1000")
	big := filepath.Join(t.TempDir(), "big.bin")
	if err := os.WriteFile(big, make([]byte, 5000), 0o600); err != nil {
		t.Fatal(err)
	}
	zoeTab.attach(big)
	zoeTab.sees("The file is too large: 5 kB, at most 1 kB")
	zoeTab.shoot("too-large.png", 390, 800)
}
