package cli

import (
	"fmt"
	"io"
	"strings"

	"github.com/skip2/go-qrcode"
)

// PrintQRCode prints a link as a QR code for a terminal.
func PrintQRCode(w io.Writer, link string) error {
	code, err := qrcode.New(link, qrcode.Low)
	if err != nil {
		return fmt.Errorf("cannot create a QR code: %w", err)
	}
	for line := range strings.Lines(code.ToSmallString(false)) {
		fmt.Fprintf(w, "\x1b[40;97m%s\x1b[0m\n", strings.TrimSuffix(line, "\n")) // black on white, whatever the terminal's colours are
	}
	return nil
}
