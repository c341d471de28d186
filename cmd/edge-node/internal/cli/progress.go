package cli

import (
	"fmt"
	"time"

	"github.com/schollz/progressbar/v3"
)

const (
	BarInterval  = 200 * time.Millisecond
	LineInterval = 10 * time.Second
)

// ShowProgress reports progress until stop is called: with a bar on a terminal, otherwise with
// periodic lines.
func (a *App) ShowProgress(what string, state func() (text string, share float64)) (stop func()) {
	done := make(chan struct{})
	ended := make(chan struct{})
	_, onTerminal := Terminal(a.Stderr)
	every := LineInterval
	var bar *progressbar.ProgressBar
	if onTerminal {
		every = BarInterval
		bar = progressbar.NewOptions(1000, progressbar.OptionSetWriter(a.Stderr), progressbar.OptionSetWidth(30),
			progressbar.OptionSetElapsedTime(false), progressbar.OptionSetPredictTime(false), progressbar.OptionClearOnFinish())
	}
	show := func() {
		text, share := state()
		if bar == nil {
			fmt.Fprintf(a.Stderr, "%s: %s, %.0f %% of the file\n", what, text, share*100)
			return
		}
		bar.Describe(text)
		_ = bar.Set(int(share * 999))
	}
	go func() {
		defer close(ended)
		t := time.NewTicker(every)
		defer t.Stop()
		for {
			select {
			case <-t.C:
				show()
			case <-done:
				if bar != nil {
					_ = bar.Finish()
				}
				return
			}
		}
	}()
	return func() { close(done); <-ended }
}
