package e2e

import (
	"context"
	"encoding/json"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// driver is what a tab can do in every browser.
type driver interface {
	navigate(ctx context.Context, link string) error
	reload(ctx context.Context) error
	// evaluate awaits the value of a script and decodes it as JSON into result, unless that is nil.
	evaluate(ctx context.Context, script string, result any) error
	// keys presses keys, including those of package kb, while it holds kb.Shift, kb.Control or nothing.
	keys(ctx context.Context, held, keys string) error
	click(ctx context.Context, selector string) error
	upload(ctx context.Context, selector, file string) error
	resize(ctx context.Context, width, height int64, scale float64) error
	screenshot(ctx context.Context) ([]byte, error)
}

// driverKey is the context key of a driver other than Chromium's.
type driverKey struct{}

func driverOf(ctx context.Context) driver {
	if d, ok := ctx.Value(driverKey{}).(driver); ok {
		return d
	}
	return chromiumDriver{}
}

// chromiumDriver drives the tab of a chromedp context.
type chromiumDriver struct{}

func (chromiumDriver) navigate(ctx context.Context, link string) error {
	return chromedp.Do(ctx, chromedp.Navigate(link))
}

func (chromiumDriver) reload(ctx context.Context) error { return chromedp.Do(ctx, chromedp.Reload()) }

func (chromiumDriver) evaluate(ctx context.Context, script string, result any) error {
	if result == nil {
		return chromedp.Do(ctx, chromedp.Evaluate[chromedp.Void](script, chromedp.EvalAwaitPromise))
	}
	value, err := chromedp.Run(ctx, chromedp.Evaluate[any](script, chromedp.EvalAwaitPromise))
	if err != nil {
		return err
	}
	return convert(value, result)
}

func (chromiumDriver) keys(ctx context.Context, held, keys string) error {
	options := map[string][]chromedp.KeyOption{
		kb.Shift:   {chromedp.KeyModifiers(chromedp.ModifierShift)},
		kb.Control: {chromedp.KeyModifiers(chromedp.ModifierCtrl)},
	}
	return chromedp.Do(ctx, chromedp.KeyEvent(keys, options[held]...))
}

func (chromiumDriver) click(ctx context.Context, selector string) error {
	return chromedp.Do(ctx, chromedp.Click(selector))
}

func (chromiumDriver) upload(ctx context.Context, selector, file string) error {
	return chromedp.Do(ctx, chromedp.SetUploadFiles(selector, []string{file}))
}

func (chromiumDriver) resize(ctx context.Context, width, height int64, scale float64) error {
	return chromedp.Do(ctx, chromedp.EmulateViewport(width, height, chromedp.EmulateScale(scale)))
}

func (chromiumDriver) screenshot(ctx context.Context) ([]byte, error) {
	return chromedp.Run(ctx, chromedp.CaptureScreenshot())
}

// convert copies a value into result by way of JSON.
func convert(value, result any) error {
	text, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, result)
}
