package e2e

import (
	"os/exec"
	"testing"

	"github.com/evanw/esbuild/pkg/api"
)

// The SDK makes any picture a square that fits into a frame, even noise, which does not compress.
func TestSDKDownscalesAvatars(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("chromium"); err != nil {
		t.Fatal("needs Debian's package chromium")
	}
	sdk := api.Build(api.BuildOptions{EntryPoints: []string{"../../sdk/typescript/dist/profiles.js"}, Bundle: true, Format: api.FormatIIFE, GlobalName: "profiles"})
	if len(sdk.Errors) > 0 {
		t.Fatal(sdk.Errors)
	}
	p := browse(t, "alice", "about:blank")
	p.do("loads the SDK", js(string(sdk.OutputFiles[0].Contents)+`
		function picture(width, height, noise) {
			const canvas = new OffscreenCanvas(width, height), pixels = new ImageData(width, height)
			if (noise) pixels.data.forEach((_, i) => { pixels.data[i] = i % 4 === 3 ? 255 : Math.random() * 256 })
			canvas.getContext('2d').putImageData(pixels, 0, 0)
			return canvas.convertToBlob()
		}
		async function downscaled(image) {
			try {
				const small = await profiles.downscaleImage(await image), {width, height} = await createImageBitmap(small)
				return [small.type, width, height, small.size <= 45 * 1024].join(' ')
			} catch (e) {
				return e.code
			}
		}`))
	for image, want := range map[string]string{
		"picture(2000, 1000)":     "image/png 256 256 true",
		"picture(40, 90)":         "image/png 40 40 true",
		"picture(256, 300, true)": "image/jpeg 256 256 true",
		"new Blob(['text'])":      "bad_request",
	} {
		if got := p.valueOf("downscaled(" + image + ")"); got != want {
			t.Errorf("%s: got %q, want %q", image, got, want)
		}
	}
}
