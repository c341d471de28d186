package client

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
)

const (
	nodesVersion = 1
	// nodesLife limits the use of stored addresses, because a name can pass to another owner.
	nodesLife = 30 * 24 * time.Hour
	// earlyFallbacks is how many learned addresses are tried before Config.Addrs.
	earlyFallbacks = 2
)

// knownNodes has the configured addresses, and those that Config.Nearest has found.
type knownNodes struct {
	given   []string
	storage Storage // may be nil
	log     *slog.Logger

	saving sync.Mutex // orders writes to storage
	mu     sync.Mutex
	record nodesRecord
}

type nodesRecord struct {
	Version int      `json:"version"`
	SavedMs int64    `json:"saved_ms"`
	Last    string   `json:"last"` // the address of the last session
	Nodes   []string `json:"nodes"`
	State   string   `json:"state"`
}

func loadKnownNodes(cfg settings) *knownNodes {
	k := &knownNodes{given: cfg.Addrs, log: cfg.Log}
	if !cfg.Nearest || cfg.Storage == nil {
		return k
	}
	k.storage = cfg.Storage
	values, _ := k.storage.List(k.key()) // without them, the client starts at Config.Addrs
	var r nodesRecord
	if json.Unmarshal(values[k.key()], &r) == nil && r.Version == nodesVersion && time.Since(time.UnixMilli(r.SavedMs)) < nodesLife {
		k.record = r
	}
	return k
}

func (k *knownNodes) key() string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", k.given))
	return fmt.Sprintf("nodes-%x", sum[:16])
}

func (k *knownNodes) current() nodesRecord {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.record
}

func (k *knownNodes) state() string { return k.current().State }

func (k *knownNodes) isGiven(addr string) bool { return slices.Contains(k.given, addr) }

// order returns all addresses, in the order to try them. Learned ones come first only if one has worked.
func (k *knownNodes) order() (addrs []string) {
	r := k.current()
	if r.Last == "" {
		return slices.Clone(k.given)
	}
	early := 0
	if !k.isGiven(r.Last) {
		early = min(earlyFallbacks, len(r.Nodes))
	}
	for _, addr := range slices.Concat([]string{r.Last}, r.Nodes[:early], k.given, r.Nodes[early:]) {
		if !slices.Contains(addrs, addr) {
			addrs = append(addrs, addr)
		}
	}
	return addrs
}

// remember keeps the advice of the node at addr.
func (k *knownNodes) remember(addr string, advice admin.NearestAdvice) {
	nodes := advice.Nodes[:min(len(advice.Nodes), maxAlternates)]
	r := nodesRecord{Version: nodesVersion, SavedMs: time.Now().UnixMilli(), Last: addr, Nodes: nodes, State: advice.State}
	k.saving.Lock()
	defer k.saving.Unlock()
	k.mu.Lock()
	k.record = r
	k.mu.Unlock()
	if k.storage == nil {
		return
	}
	value, _ := json.Marshal(r) // it has only strings and integers
	if err := k.storage.Put(k.key(), value); err != nil {
		k.log.Warn("cannot store the nodes' addresses", "err", err)
	}
}
