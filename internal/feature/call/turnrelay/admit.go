package turnrelay

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"net/netip"
	"time"

	"github.com/pion/stun/v4"
	"github.com/pion/turn/v5"
)

const (
	// maxQueuedRequests limits each queue of requests for pion.
	maxQueuedRequests = 256
	// maxPending limits the authorizations in progress, and maxPendingPerNetwork those of one
	// IPv4 address or IPv6 /64.
	maxPending, maxPendingPerNetwork = 256, 32
	authorizeTimeout                 = 5 * time.Second
	realmBytes                       = 8
)

// request is a STUN request on its way to pion.
type request struct {
	packet []byte
	from   source
	send   sendFunc
	client *client // nil if the sender is anonymous
}

// realm returns a value that only a receiver at addr learns. pion's nonces are valid for any
// address, so without it a user could allocate from a forged address and direct media there.
func (r *Relay) realm(addr netip.AddrPort) string {
	mac := hmac.New(sha256.New, r.secret)
	_, _ = mac.Write(addr.AppendTo(nil))
	return base64.RawURLEncoding.EncodeToString(mac.Sum(nil))[:realmBytes]
}

func network(addr netip.AddrPort) netip.Prefix {
	prefix, _ := addr.Addr().Prefix(min(64, addr.Addr().BitLen()))
	return prefix
}

// receiveRequest passes a request to pion. Only one from TCP waits for its turn.
func (r *Relay) receiveRequest(packet []byte, from source, send sendFunc) {
	r.mu.Lock()
	c := r.allocations[from]
	r.mu.Unlock()
	req := request{bytes.Clone(packet), from, send, c}
	switch {
	case from.stream != nil && from.stream.requests.Allow():
		r.handOver(req)
	case from.stream != nil:
		from.abandon()
	case c == nil:
		offer(r.anonymous, req)
	case c.requests.Allow():
		offer(r.authorized, req)
	}
}

func offer[T any](queue chan<- T, v T) {
	select {
	case queue <- v:
	default:
	}
}

func (r *Relay) handOver(req request) {
	select {
	case r.waiting <- req:
	case <-r.ctx.Done():
	}
}

// admit starts the authorization of an anonymous Allocate request that answers a challenge. It
// returns false for any other request.
func (r *Relay) admit(req request) bool {
	var username stun.Username
	var realm stun.Realm
	m := &stun.Message{Raw: req.packet}
	if m.Decode() != nil || m.Type != stun.NewType(stun.MethodAllocate, stun.ClassRequest) ||
		m.Parse(&username, &realm) != nil || !hmac.Equal(realm, []byte(r.realm(req.from.addr))) {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.pending[req.from] != nil || r.allocations[req.from] != nil || r.ctx.Err() != nil {
		return true
	}
	neighbors := 0
	for other := range r.pending {
		if network(other.addr) == network(req.from.addr) {
			neighbors++
		}
	}
	if len(r.pending) >= maxPending || neighbors >= maxPendingPerNetwork {
		r.stats.RefusedLimit++
		req.from.abandon()
		return true
	}
	req.client = r.newClient(req.from, req.send)
	r.pending[req.from] = req.client
	r.authorizations.Go(func() { r.authorize(req, username.String(), realm.String()) })
	return true
}

// authorize looks up a pending client's key, and passes its request to pion, which refuses it if
// the key is missing or does not fit.
func (r *Relay) authorize(req request, username, realm string) {
	ctx, cancel := context.WithTimeout(r.ctx, authorizeTimeout)
	defer cancel()
	grant, err := r.cfg.Authorize(ctx, username)
	if err == nil {
		req.client.grant, req.client.key = grant, turn.GenerateAuthKey(username, realm, grant.Password)
	} else if errors.Is(err, ErrRetry) || ctx.Err() != nil {
		r.endPending(req.client)
		req.from.abandon()
		return
	}
	r.handOver(req)
}

func (r *Relay) endPending(c *client) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.pending[c.from] == c {
		delete(r.pending, c.from)
	}
}
