package peer

import (
	"context"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// A Gate checks the frames that this node exchanges with nodes that it does not fully trust.
// Package sitegate implements it.
type Gate interface {
	// Confined reports whether the other methods apply to a node.
	Confined(node string) bool
	// Receive checks a request or a signal from the node, and Send one for it.
	Receive(node string, f *wire.Frame) error
	Send(node string, f *wire.Frame) error
	// Answer checks the node's answer to a request, and removes what the node has no say in.
	Answer(node string, request, answer *wire.Frame) error
	// Limit adds the checks for the requests of the node's session that may have to wait.
	Limit(node string, cfg *relay.SessionConfig)
}

// admit checks a request or a signal from another node.
func (p *Peers) admit(node string, f *wire.Frame) error {
	if !p.cfg.Gate.Confined(node) {
		p.cfg.Cluster.NoteReused(f.LastReused) // it pauses the writes of all apps, so a site cannot claim it
	} else if err := p.cfg.Gate.Receive(node, f); err != nil {
		return err
	}
	if propose := f.GetPropose(); propose != nil && p.cfg.Cluster.AtSite() && p.cfg.Cluster.BeyondUplink(node) {
		p.cfg.Host().Hurry(propose.Group) // the sender reads from the copy
	}
	return p.checkStamp(f)
}

// ask sends a stamped request over a session, and waits for the response.
func (p *Peers) ask(ctx context.Context, node string, s *client.Session, f *wire.Frame) (*wire.Frame, error) {
	confined := p.cfg.Gate.Confined(node)
	if confined {
		if err := p.cfg.Gate.Send(node, f); err != nil {
			return nil, err
		}
	}
	answer, err := s.Ask(ctx, f)
	switch {
	case err != nil && ctx.Err() != nil:
		return nil, errNoResponse(node)
	case confined:
		return p.checked(node, f, answer, err)
	}
	return answer, err
}

// checked passes the outcome of a request to a confined node through the gate.
func (p *Peers) checked(node string, request, answer *wire.Frame, err error) (*wire.Frame, error) {
	if err == nil {
		err = p.cfg.Gate.Answer(node, request, answer)
	}
	if err != nil {
		return nil, err
	}
	return answer, nil
}

// callConfined is Call for a link to a confined node.
func (l *Link) callConfined(f *wire.Frame, done func(*wire.Frame, error)) uint64 {
	if err := l.peers.cfg.Gate.Send(l.Node, f); err != nil {
		if done != nil {
			go done(nil, err) // the caller may hold a lock that done takes
		}
		return 0
	}
	if done == nil {
		return l.Session.Call(f, nil)
	}
	return l.Session.Call(f, l.checking(f, done))
}

// checking returns a callback that passes the answers to a request through the gate.
func (l *Link) checking(f *wire.Frame, done func(*wire.Frame, error)) func(*wire.Frame, error) {
	failed := false // the session expects more answers after some of those that the gate refuses
	return func(answer *wire.Frame, err error) {
		if !failed {
			answer, err = l.peers.checked(l.Node, f, answer, err)
			failed = err != nil
			done(answer, err)
		}
	}
}
