package revocations

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/revocations/entry"
)

// BenchmarkCheckToken compares the lookups of release 0.4.0 in an app without revocations, its
// cheapest case, with those in a log of 200,000 revocations and as many suspensions.
func BenchmarkCheckToken(b *testing.B) {
	key, state := edge.Key{ID: "k", App: "demo", Secret: make([]byte, 32)}, directory.New(geo.Rank)
	m, full := &Mirror{cfg: Config{Cluster: cluster.New(cluster.Config{Now: time.Now})}}, emptyTable()
	for i := range 200_000 {
		id := entry.UserID(fmt.Sprint(i))
		must(full.merge([]entry.Entry{{Key: entry.Key{Kind: entry.Revocation, ID: id}, At: 1}, {Key: entry.Key{Kind: entry.Suspension, ID: id}, At: 1}}, nil))
	}
	m.tables.Store("demo", full)
	var tokens []string
	for i := range 10_000 {
		tokens = append(tokens, must(edge.Mint(key, edge.Claims{User: fmt.Sprint("user", i), Expires: time.Now().Add(time.Hour)})))
	}
	run := func(name string, revoked func(app, user string, now int64) int64, suspended func(app, user string) bool) {
		listener := edge.New(edge.Config{
			Key: func(string) (edge.Key, bool, bool) { return key, true, true },
			Expelled: func(app, user string) (at time.Time) {
				if ms := revoked(app, user, time.Now().UnixMilli()); ms > 0 {
					at = time.UnixMilli(ms)
				}
				return at
			},
			CheckUser: func(app, user string) error {
				if suspended(app, user) {
					return errors.ErrUnsupported
				}
				return nil
			},
		})
		b.Run(name, func(b *testing.B) {
			for i := 0; b.Loop(); i++ {
				must(listener.Authenticate(tokens[i%len(tokens)]))
			}
		})
	}
	for range 3 {
		run("directory", state.Expelled, state.Suspended)
		run("log", m.RevokedAt, func(app, user string) bool { return m.Suspended(app, user) || m.Ready(app) != nil })
	}
}
