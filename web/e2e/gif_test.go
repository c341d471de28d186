package e2e

import (
	"bytes"
	"image"
	"image/color"
	"image/gif"
	"os"
	"path/filepath"
	"testing"
)

// animation writes a GIF of two frames followed by padding, and returns its path.
func animation(t *testing.T, name string, padding int) string {
	frame := func(c color.Color) *image.Paletted {
		return image.NewPaletted(image.Rect(0, 0, 200, 120), color.Palette{c})
	}
	frames := []*image.Paletted{frame(color.RGBA{240, 160, 0, 255}), frame(color.RGBA{0, 160, 120, 255})}
	var file bytes.Buffer
	if err := gif.EncodeAll(&file, &gif.GIF{Image: frames, Delay: []int{50, 50}}); err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, append(file.Bytes(), make([]byte, padding)...), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestGIFsMove(t *testing.T) {
	t.Parallel()
	p := startChat(t).open(zoe, teamRoom)
	shownAs := func(mime, name string, padding int) {
		t.Helper()
		p.attach(animation(t, name, padding))
		p.say("Look at " + name)
		p.until("sees "+name+" as "+mime, `async (name, mime) => {
			const img = document.querySelector('[data-status=sent] .starling-picture img[alt="' + name + '"]')
			return img?.naturalWidth > 0 && (await (await fetch(img.src)).blob()).type === mime
		}`, name, mime)
	}
	shownAs("image/gif", "small.gif", 0)
	shownAs("image/jpeg", "large.gif", 5_000_000)
	p.check("GIFs")
	p.script("prefers reduced motion", `{ const match = matchMedia; window.matchMedia = (query) => match(query.includes('reduced-motion') ? 'all' : query) }`)
	shownAs("image/jpeg", "calm.gif", 1)
}
