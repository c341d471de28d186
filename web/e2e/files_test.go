package e2e

import (
	"image"
	"image/color"
	"image/png"
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"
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
	p.do("attaches a file", chromedp.SetUploadFiles(".conversation > .composer input[type=file]", []string{file}), chromedp.WaitVisible(".uploads"))
}

// bring has the user drop a file on a part of the page, or paste it there.
func (p *tab) bring(how, on, name, text string) {
	p.t.Helper()
	p.do(how+"s "+name, js(`{
		const all = new DataTransfer()
		all.items.add(new File([`+quote(text)+`], `+quote(name)+`))
		const how = `+quote(how)+`
		const event = how === 'drop' ? new DragEvent(how, {dataTransfer: all, bubbles: true, cancelable: true})
			: new ClipboardEvent(how, {clipboardData: all, bubbles: true, cancelable: true})
		document.querySelector(`+quote(on)+`).dispatchEvent(event)
	}`))
}

// Users choose, drop and paste files. Pictures are seen in the other region, others come by a link.
func TestFiles(t *testing.T) {
	t.Parallel()
	m := startMesh(t)
	alice, bob := m.open(t, "alice", 0, "lobby"), m.open(t, "bob", 1, "lobby")
	bob.do("has a dense screen", chromedp.EmulateViewport(1360, 850, chromedp.EmulateScale(2)))
	alice.attach(picture(t))
	alice.bring("drop", ".conversation", "plan.txt", "leave at dawn")
	alice.bring("paste", ".conversation > .composer textarea", "draft.txt", "not meant for bob")
	alice.click("Remove draft.txt")
	alice.say("for tomorrow") // waits for the uploads
	bob.until("sees one message with the text and both files", `() => {
		const all = document.querySelectorAll('.message')
		return all.length === 1 && all[0].innerText.includes('for tomorrow') && all[0].querySelectorAll('.files > a').length === 2
	}`)
	alice.attach(picture(t))
	alice.press("Enter")
	bob.until("sees sharp pictures", `() => {
		const all = [...document.querySelectorAll('.picture img[alt="sunset.png"]')]
		return all.length === 2 && all[1].width === 320 && all.every((img) => img.naturalWidth >= img.width * devicePixelRatio)
	}`)
	alice.bring("paste", ".conversation > .composer textarea", "answer.txt", "not before noon")
	alice.sees("answer.txt")
	alice.press("Enter")
	bob.sees("answer.txt")
	bob.do("opens it", js(`document.querySelector('.file[aria-label^="answer.txt"]').click()`))
	bob.until("gets it", `async () => (await (await fetch(document.querySelector('.file[aria-label^="answer.txt"]').href)).text()) === 'not before noon'`)
	bob.shoot("files.png", 1200, 800)

	m.run(t, "apps", "quota", "demo", "--file-size", "1000")
	big := filepath.Join(t.TempDir(), "big.bin")
	if err := os.WriteFile(big, make([]byte, 5000), 0o600); err != nil {
		t.Fatal(err)
	}
	alice.attach(big)
	alice.sees("The file is too large: 5 kB, at most 1 kB")
	alice.shoot("too-large.png", 390, 800)
}
