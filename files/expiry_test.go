package files

import (
	"testing"
	"time"
)

func TestExpiryOfUploadDatedAhead(t *testing.T) {
	now := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		name       string
		ahead      time.Duration
		earliest   time.Time
		sent, want bool
	}{
		{"sent", 48 * time.Hour, now, true, true},
		{"unsent", 48 * time.Hour, now, false, false},
		{"ordinary skew", time.Minute, now, true, false},
		{"unconfirmed time", 48 * time.Hour, time.Unix(0, 0), true, false},
	} {
		f := &Files{cfg: Config{Now: func() time.Time { return now }, Earliest: func() time.Time { return c.earliest }}}
		if got := f.expired(now.Add(c.ahead).UnixMilli(), c.sent); got != c.want {
			t.Errorf("%s: expired is %t, want %t", c.name, got, c.want)
		}
	}
}
