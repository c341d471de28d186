package devcmd

import (
	"fmt"
	"strings"
	"testing"

	"github.com/makiuchi-d/gozxing/qrcode/decoder"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

// What is printed is a QR code of the link, to others too who read such codes.
func TestInvitation(t *testing.T) {
	link := fmt.Sprintf("http://192.0.2.7:40000/?room=lobby#token=%s", strings.Repeat("aB3-", 60))
	var b strings.Builder
	cli.Must(printInvitation(&b, link, "a day"))
	if !strings.Contains(b.String(), "\n  "+link+"\n") {
		t.Errorf("the link is not there: %s", &b)
	}
	const margin = 4
	var black [][]bool
	for line := range strings.Lines(b.String()) {
		cells, ok := strings.CutPrefix(line, "\x1b[40;97m")
		if !ok {
			continue
		}
		var upper, lower []bool
		for _, c := range strings.TrimSuffix(cells, "\x1b[0m\n") {
			upper, lower = append(upper, c == ' ' || c == '▄'), append(lower, c == ' ' || c == '▀')
		}
		black = append(black, upper, lower)
	}
	size := len(black[0])
	black = black[margin : size-margin]
	for i := range black {
		black[i] = black[i][margin : size-margin]
	}
	if is, err := decoder.NewDecoder().DecodeBoolMapWithoutHint(black); err != nil || is.GetText() != link {
		t.Errorf("it says %v, %v", is, err)
	}
}
