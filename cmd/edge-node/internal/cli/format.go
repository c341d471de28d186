package cli

import (
	"fmt"
	"strings"
	"time"
	"unicode"
)

// FormatAgo is a time span in its largest unit.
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

// FormatBytes is a size as people read it.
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

// FormatSize is a number of bytes in words.
func FormatSize(n int) string {
	if n < 1<<10 {
		return fmt.Sprintf("%d bytes", n)
	}
	return fmt.Sprintf("%d KB", n>>10)
}

// Printable takes out of a text what would steer a terminal.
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

// FormatMillis shows a time that may not be known.
func FormatMillis(ms float64) string {
	if ms == 0 {
		return "-"
	}
	return fmt.Sprintf("%.1f ms", ms)
}

// PluralIs is a number of things in words, of which something is to be said.
func PluralIs(n int, thing string) string {
	if n == 1 {
		return Plural(n, thing) + " is"
	}
	return Plural(n, thing) + " are"
}

// Plural is a number of things in words.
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
