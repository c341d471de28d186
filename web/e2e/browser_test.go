package e2e

import (
	"context"
	"sync"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
)

// chromium starts a browser, once: that takes longer than most of what the tests do in it.
var chromium = sync.OnceValues(func() (context.Context, error) {
	ctx, err := startChromium(context.Background(), chromedp.IgnoreCertErrors) // each node from setup has its own CA
	endChromium = func() { _ = chromedp.Cancel(ctx) }
	return ctx, err
})

var endChromium = func() {}

func startChromium(ctx context.Context, more ...chromedp.ExecAllocatorOption) (context.Context, error) {
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.NoSandbox, chromedp.ExecPath("chromium"), chromedp.Flag("lang", "en-GB"),
		chromedp.Flag("use-fake-device-for-media-stream", "fps=5,device-count=2"), chromedp.Flag("use-fake-ui-for-media-stream", true),
		chromedp.Flag("host-resolver-rules", "MAP *.com ~NOTFOUND, MAP *.org ~NOTFOUND")) // no background traffic
	ctx, _ = chromedp.NewExecAllocator(ctx, append(options, more...)...)
	ctx, _ = chromedp.NewContext(ctx)
	return ctx, chromedp.Do(ctx) // the browser lives as long as the context of its first run
}

// browse opens a page, of which no other one has the storage; with options of its own it is in a browser
// of its own.
func browse(t *testing.T, name, link string, more ...chromedp.ExecAllocatorOption) *tab {
	t.Helper()
	if *inFirefox && len(more) == 0 {
		return browseFirefox(t, name, link)
	}
	browser, err := chromium()
	if len(more) > 0 {
		browser, err = startChromium(t.Context(), more...)
	}
	if err != nil {
		t.Fatal(err)
	}
	return browseIn(browser, t, name, link)
}

// browseIn opens a page with its own storage in a running Chromium.
func browseIn(browser context.Context, t *testing.T, name, link string) *tab {
	t.Helper()
	ctx, cancel := chromedp.NewContext(browser, chromedp.WithNewBrowserContext())
	t.Cleanup(cancel)
	return navigate(ctx, t, name, link)
}

// navigate opens a link in a new tab. The tab always has the focus, without which the chat marks nothing as read.
func navigate(ctx context.Context, t *testing.T, name, link string) *tab {
	t.Helper()
	if err := chromedp.Do(ctx); err != nil { // as with the browser
		t.Fatal(err)
	}
	if _, err := chromedp.Call(ctx, emulation.SetFocusEmulationEnabled, emulation.SetFocusEmulationEnabledParams{Enabled: true}); err != nil {
		t.Fatal(err)
	}
	p := &tab{t, name, ctx}
	p.goTo(link)
	return p
}
