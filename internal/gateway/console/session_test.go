package console

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
)

func TestClusterSecretAloneForgesNoSession(t *testing.T) {
	c := &Console{cfg: Config{
		Cluster: cluster.New(cluster.Config{Node: "n1", Now: time.Now}), Secret: []byte("of every node"), IdleTimeout: time.Hour,
		Revoked: func(string, string) time.Time { return time.Time{} },
	}}
	state, err := c.cfg.Cluster.State().Apply(directory.Change{Init: directory.Init{
		Apps:   []directory.App{{Name: directory.SystemApp, Homes: []string{"eu"}, Keys: []directory.Key{{ID: "op", Secret: make([]byte, 32)}}}},
		Nodes:  []directory.Node{{ID: "n1", Region: "eu", Addr: "127.0.0.1:1"}},
		Groups: []directory.Group{{ID: 1, Region: "eu", Voters: []string{"n1"}}},
	}})
	if err != nil {
		t.Fatal(err)
	}
	c.cfg.Cluster.SetCopy(cluster.Copy{State: state})
	now := time.Now().UnixMilli()
	s := session{ID: "1", Name: "eve", Created: now, Renewed: now, OperatorKeys: c.keysOf(directory.SystemApp)}
	if _, err := c.decode(c.encode(s)); err != nil {
		t.Fatal(err)
	}
	for _, s.OperatorKeys = range [][]uint32{s.OperatorKeys, nil, {1}} {
		payload, _ := json.Marshal(s)
		for _, key := range []string{"", "session"} {
			if _, err := c.decode(c.sign(key, payload)); err == nil {
				t.Errorf("a session with the keys %v and signed with %q is valid", s.OperatorKeys, key)
			}
		}
	}
}
