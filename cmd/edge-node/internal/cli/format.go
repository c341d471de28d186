package cli

import (
	"fmt"
	"strings"
	"time"
	"unicode"
)

// FormatAgo formats a duration in its largest unit.
func FormatAgo(d time.Duration) string {
	switch {
	case d >= 48*time.Hour:
		return fmt.Sprintf("%d d", d/(24*time.Hour))
	case d >= 2*time.Hour:
		return fmt.Sprintf("%d h", d/time.Hour)
	case d >= 2*time.Minute:
		return fmt.Sprintf("%d min", d/time.Minute)
	}
	return fmt.Sprintf("%d s", d/time.Second)
}

// FormatBytes formats a size with a unit.
func FormatBytes(n int64) string {
	size, units := float64(n), "KMGT"
	if n < 1024 {
		return fmt.Sprintf("%d B", n)
	}
	for size /= 1024; size >= 1024 && len(units) > 1; units = units[1:] {
		size /= 1024
	}
	return fmt.Sprintf("%.1f %ciB", size, units[0])
}

// FormatSize formats a size in bytes or KB.
func FormatSize(n int) string {
	if n < 1<<10 {
		return fmt.Sprintf("%d bytes", n)
	}
	return fmt.Sprintf("%d KB", n>>10)
}

// Printable replaces the control characters in text, so that it is safe to print on a terminal.
func Printable(text string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r == '\n' || r == '\t':
			return ' '
		case unicode.IsControl(r), unicode.Is(unicode.Bidi_Control, r):
			return unicode.ReplacementChar
		}
		return r
	}, text)
}

// FormatMillis formats a duration in milliseconds that may be unknown.
func FormatMillis(ms float64) string {
	if ms == 0 {
		return "-"
	}
	return fmt.Sprintf("%.1f ms", ms)
}

// PluralIs is Plural followed by "is" or "are".
func PluralIs(n int, thing string) string {
	if n == 1 {
		return Plural(n, thing) + " is"
	}
	return Plural(n, thing) + " are"
}

// Plural formats a count with its noun, such as "1 node" or "3 nodes".
func Plural(n int, thing string) string {
	if n == 1 {
		return "1 " + thing
	}
	return fmt.Sprintf("%d %ss", n, thing)
}

// HTTPSPort is the default port of HTTPS.
const HTTPSPort = "443"

// HTTPSURL returns the origin of a host:port, as a browser writes it.
func HTTPSURL(addr string) string { return "https://" + strings.TrimSuffix(addr, ":"+HTTPSPort) }
