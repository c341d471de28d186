package picture

import (
	"bytes"
	"errors"
	"image"
	"image/jpeg"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// samples returns files of testdata by their paths.
func samples(t testing.TB, pattern string) map[string][]byte {
	paths, err := filepath.Glob(filepath.Join("testdata", pattern))
	if len(paths) == 0 {
		t.Fatalf("no file matches %s: %v", pattern, err)
	}
	files := map[string][]byte{}
	for _, path := range paths {
		if files[path], err = os.ReadFile(path); err != nil {
			t.Fatal(err)
		}
	}
	return files
}

// meanError compares an image with the averages of squares of a larger one, in steps of 1/255.
func meanError(small, large image.Image, factor int) float64 {
	size, total := large.Bounds().Size().Div(factor), 0
	for p := range size.X * size.Y {
		x, y := p%size.X, p/size.X
		var sums [3]int
		for i := range factor * factor {
			r, g, b, _ := large.At(x*factor+i%factor, y*factor+i/factor).RGBA()
			sr, sg, sb, _ := small.At(x, y).RGBA()
			sums = [3]int{sums[0] + int(r) - int(sr), sums[1] + int(g) - int(sg), sums[2] + int(b) - int(sb)}
		}
		for _, sum := range sums {
			total += max(sum, -sum)
		}
	}
	return float64(total) / float64(3*257*size.X*size.Y*factor*factor)
}

func TestReducedJPEGMatchesPackageJPEG(t *testing.T) {
	files := samples(t, "*.jpg")
	for name, file := range files {
		// The variants of a file have the same coefficients.
		want, err := jpeg.Decode(bytes.NewReader(files[strings.NewReplacer("-progressive", "", "-restart", "").Replace(name)]))
		if err != nil {
			t.Fatal(name, err)
		}
		for factor, tolerance := range map[int]float64{1: 0.5, 2: 4, 4: 4, 8: 4} {
			got, err := decodeReduced(bytes.NewReader(file), want.Bounds().Dx()/factor, 1<<20)
			if err != nil {
				t.Fatal(name, err)
			}
			if e := meanError(got, want, factor); e > tolerance || got.Bounds().Dx() != divideUp(want.Bounds().Dx(), factor) {
				t.Errorf("%s at 1/%d has the size %v and the error %.2f", name, factor, got.Bounds(), e)
			}
		}
		if _, err := decodeReduced(bytes.NewReader(file[:len(file)-20]), 8, 1<<20); err == nil {
			t.Errorf("%s is decoded without its end", name)
		}
		if _, err := decodeReduced(bytes.NewReader(file), 8, 100); !errors.Is(err, ErrTooLarge) {
			t.Errorf("%s without memory: %v", name, err)
		}
		lastScan := file[bytes.LastIndex(file, []byte("\xff\xda")) : len(file)-2]
		endless := slices.Concat(file[:len(file)-2], bytes.Repeat(lastScan, maxReducedScans), []byte("\xff\xd9"))
		if _, err := decodeReduced(bytes.NewReader(endless), 8, 1<<20); err == nil {
			t.Errorf("%s is decoded with too many scans", name)
		}
	}
}

func TestStripLocation(t *testing.T) {
	files := samples(t, "location/*")
	for name, file := range files {
		got := bytes.Clone(file)
		if StripLocation(got); !IsPhoto(file) || !bytes.Equal(got, files[strings.TrimSuffix(name, ".want")+".want"]) {
			t.Errorf("%s has the wrong result", name)
		}
		if before, _, err := image.Decode(bytes.NewReader(file)); err == nil {
			after, _, err := image.Decode(bytes.NewReader(got))
			if err != nil || meanError(after, before, 1) != 0 || fileOrientation(got) != fileOrientation(file) {
				t.Errorf("%s looks different: %v", name, err)
			}
		}
	}
}

func TestTiles(t *testing.T) {
	for _, x := range []struct {
		stored, want       image.Point
		orientation, count int
	}{
		{image.Pt(1179, 2556), image.Pt(923, 2000), 1, 1},
		{image.Pt(4000, 40), image.Pt(2000, 20), 1, 1},
		{image.Pt(40, 4500), image.Pt(40, 1516), 1, 3},
		{image.Pt(4500, 40), image.Pt(40, 1516), 8, 3},
		{image.Pt(16, 32000), image.Pt(8, 2000), 1, maxTiles},
	} {
		img := image.NewGray(image.Rectangle{Max: x.stored})
		for i := range 256 { // a white square at what is shown as the top left
			img.Pix[img.PixOffset(i%16+x.orientation/8*(x.stored.X-16), i/16)] = 255
		}
		var file bytes.Buffer
		_ = jpeg.Encode(&file, img, nil)
		header := "\xff\xd8\xff\xe1\x00\x1eExif\x00\x00MM\x00*\x00\x00\x00\x08\x00\x01\x01\x12\x00\x03\x00\x00\x00\x01\x00" + string(rune(x.orientation)) + "\x00\x00"
		tiles, err := Tiles(append([]byte(header), file.Bytes()[2:]...), 1<<27, 1<<20)
		if len(tiles) != x.count {
			t.Fatalf("%v gives %d tiles, %v", x, len(tiles), err)
		}
		first, _ := jpeg.Decode(bytes.NewReader(tiles[0]))
		if corner, _, _, _ := first.At(2, 2).RGBA(); first.Bounds().Size() != x.want || corner < 0x8000 {
			t.Errorf("%v: the first tile has the size %v and the corner %x", x, first.Bounds(), corner)
		}
	}
}

func FuzzPhoto(f *testing.F) {
	for _, pattern := range []string{"*.jpg", "location/*", "video/*"} {
		for _, file := range samples(f, pattern) {
			f.Add(file)
		}
	}
	f.Fuzz(func(_ *testing.T, file []byte) {
		_, _ = decodeReduced(bytes.NewReader(file), 20, 1<<17)
		StripLocation(bytes.Clone(file))
		_, _ = WithoutLocation(bytes.NewReader(file), int64(len(file)))
	})
}
