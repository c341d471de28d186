package picture

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"image"
	"image/color"
	"image/gif"
	"image/jpeg"
	"image/png"
	"math/rand/v2"
	"runtime"
	"strings"
	"testing"
)

var (
	limits           = Limits{Memory: 32 << 20, Scans: 32, Result: 23 << 10}
	red, green, blue = color.NRGBA{255, 0, 0, 255}, color.NRGBA{0, 255, 0, 255}, color.NRGBA{0, 0, 255, 255}
)

func paint(w, h int, at func(x, y int) color.NRGBA) *image.NRGBA {
	img := image.NewNRGBA(image.Rect(0, 0, w, h))
	for y := range h {
		for x := range w {
			img.SetNRGBA(x, y, at(x, y))
		}
	}
	return img
}

func encoded(t *testing.T, format string, img image.Image) []byte {
	t.Helper()
	var b bytes.Buffer
	var err error
	switch format {
	case "png":
		err = png.Encode(&b, img)
	case "gif":
		err = gif.Encode(&b, img, nil)
	default:
		err = jpeg.Encode(&b, img, nil)
	}
	if err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func avatar(t *testing.T, file []byte) (result []byte, img image.Image, format string) {
	t.Helper()
	result, err := Avatar(file, limits)
	if err != nil {
		t.Fatal(err)
	}
	if img, format, err = image.Decode(bytes.NewReader(result)); err != nil || len(result) > limits.Result {
		t.Fatalf("the avatar has %d bytes: %v", len(result), err)
	}
	return result, img, format
}

func near(got color.Color, want color.NRGBA) bool {
	c := color.NRGBAModel.Convert(got).(color.NRGBA)
	diff := func(a, b uint8) int { return int(max(a, b) - min(a, b)) }
	return diff(c.R, want.R)+diff(c.G, want.G)+diff(c.B, want.B)+diff(c.A, want.A) < 40
}

func TestAvatarIsUprightSquareWithoutMetadata(t *testing.T) {
	// Green margins around a central square whose left half is red and whose right half is blue.
	photo := encoded(t, "jpeg", paint(500, 300, func(x, _ int) color.NRGBA {
		return []color.NRGBA{green, green, red, red, red, blue, blue, blue, green, green}[x/50]
	}))
	// Orientation 6 means that the stored left edge is the top.
	exif := "Exif\x00\x00MM\x00\x2a\x00\x00\x00\x08\x00\x01\x01\x12\x00\x03\x00\x00\x00\x01\x00\x06\x00\x00\x00\x00\x00\x00GPS of my home"
	photo = bytes.Join([][]byte{photo[:2], binary.BigEndian.AppendUint16([]byte{0xff, 0xe1}, uint16(len(exif)+2)), []byte(exif), photo[2:]}, nil)
	result, img, _ := avatar(t, photo)
	if size := img.Bounds().Size(); size != image.Pt(AvatarSide, AvatarSide) {
		t.Errorf("the size is %v", size)
	}
	for _, x := range []int{8, 128, 247} {
		if top, bottom := img.At(x, 12), img.At(x, 243); !near(top, red) || !near(bottom, blue) {
			t.Errorf("column %d goes from %v to %v, want red to blue", x, top, bottom)
		}
	}
	if bytes.Contains(result, []byte("GPS")) || bytes.Contains(result, []byte("Exif")) {
		t.Error("the metadata was kept")
	}
}

func TestAvatarFormats(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	noise := func(int, int) color.NRGBA {
		return color.NRGBA{uint8(random.Uint32()), uint8(random.Uint32()), uint8(random.Uint32()), 250}
	}
	for _, c := range []struct {
		name, format string
		side         int
		file         []byte
	}{
		{"a small GIF is not enlarged", "jpeg", 20, encoded(t, "gif", paint(30, 20, func(int, int) color.NRGBA { return red }))},
		{"transparency is kept", "png", 64, encoded(t, "png", paint(64, 64, func(x, _ int) color.NRGBA { return color.NRGBA{R: 255, A: uint8(x)} }))},
		{"noise is flattened to fit", "jpeg", 256, encoded(t, "png", paint(256, 256, noise))},
		{"one row", "jpeg", 1, encoded(t, "png", paint(900, 1, func(int, int) color.NRGBA { return red }))},
	} {
		if _, img, format := avatar(t, c.file); format != c.format || img.Bounds().Size() != image.Pt(c.side, c.side) {
			t.Errorf("%s: got a %s of %v", c.name, format, img.Bounds().Size())
		}
	}
}

func TestBadImagesAreRefusedCheaply(t *testing.T) {
	small := paint(16, 16, func(int, int) color.NRGBA { return red })
	bomb := encoded(t, "png", small)
	binary.BigEndian.PutUint32(bomb[16:], 6000)
	binary.BigEndian.PutUint32(bomb[20:], 6000)
	binary.BigEndian.PutUint32(bomb[29:], crc32.ChecksumIEEE(bomb[12:29]))
	whole := encoded(t, "png", small)
	for _, c := range []struct {
		file     []byte
		want     string
		tooLarge bool
	}{
		{nil, "not a JPEG, PNG, GIF or WebP", false},
		{[]byte(`<svg xmlns="http://www.w3.org/2000/svg"/>`), "not a JPEG, PNG, GIF or WebP", false},
		{whole[:len(whole)-20], "png image is damaged", false},
		{bomb, "6000 × 6000 pixels", true},
		{append(encoded(t, "jpeg", small), strings.Repeat("\xff\xda", 40)...), "41 scans", true},
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := Avatar(c.file, limits)
		runtime.ReadMemStats(&after)
		if err == nil || !strings.Contains(err.Error(), c.want) || errors.Is(err, ErrTooLarge) != c.tooLarge {
			t.Errorf("got %v, want %q", err, c.want)
		}
		if used := after.TotalAlloc - before.TotalAlloc; used > 1<<20 {
			t.Errorf("%s: allocated %d bytes", c.want, used)
		}
	}
}
