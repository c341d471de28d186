package timesync

import (
	"log/slog"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/starling-im/starling/internal/core/clock"
	"github.com/starling-im/starling/internal/core/cluster"
)

func TestConfirm(t *testing.T) {
	for _, c := range []struct {
		method, target string
		days           int
		votes          []clock.Vote
		status         int
		follows        bool
	}{
		{"GET", "/", 30, nil, 200, false},
		{"PUT", "/", 30, nil, 200, true},
		{"PUT", "/?force=true", -9000, nil, 409, false},
		{"PUT", "/", 30, []clock.Vote{{}}, 409, false},
		{"PUT", "/?force=true", 30, []clock.Vote{{}}, 200, true},
	} {
		start, days := time.Now(), 0
		source := clock.New(func() (time.Time, time.Time) { return start.AddDate(0, 0, days), start })
		s := New(Config{
			Cluster: cluster.New(cluster.Config{Clock: source}), Log: slog.New(slog.DiscardHandler), DataDir: t.TempDir(),
			Founded: func() time.Time { return start },
		})
		days = c.days
		source.Decide(source.Status(), c.votes)
		w := httptest.NewRecorder()
		if s.ServeHTTP(w, httptest.NewRequest(c.method, c.target, nil)); w.Code != c.status || source.Status().Overridden() == c.follows {
			t.Errorf("%+v: %d %s", c, w.Code, w.Body)
		}
	}
}
