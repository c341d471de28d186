package mesh

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/starling-im/starling/wire"
)

// maxKeysBytes limits the response on a StreamKeys stream.
const maxKeysBytes = 1 << 10

// SetGossipKeys replaces the gossip encryption keys, and advertises their version to peers in
// Member.Keys. The first key encrypts, and all keys decrypt. keys must not be empty.
func (m *Mesh) SetGossipKeys(version uint64, keys [][]byte) error {
	for _, k := range keys {
		if err := m.keyring.AddKey(k); err != nil {
			return fmt.Errorf("%w: %w", ErrGossipKey, err)
		}
	}
	if err := m.keyring.UseKey(keys[0]); err != nil {
		return fmt.Errorf("%w: %w", ErrGossipKey, err)
	}
	for _, old := range slices.Clone(m.keyring.GetKeys()) { // GetKeys returns the slice that RemoveKey modifies
		if !slices.ContainsFunc(keys, func(k []byte) bool { return string(k) == string(old) }) {
			if err := m.keyring.RemoveKey(old); err != nil {
				return fmt.Errorf("%w: %w", ErrGossipKey, err)
			}
		}
	}
	m.gossip.updateMeta(func(self *meta) { self.keys = version })
	return nil
}

// serveKeys sends the gossip keys to an authenticated node. A node that missed a key rotation needs
// them to rejoin.
func (m *Mesh) serveKeys(_ context.Context, _ string, s *Stream) {
	b := binary.BigEndian.AppendUint64(nil, m.gossip.keys())
	primary := m.keyring.GetPrimaryKey()
	others := slices.DeleteFunc(slices.Clone(m.keyring.GetKeys()), func(k []byte) bool { return string(k) == string(primary) })
	for _, k := range append([][]byte{primary}, others...) {
		b = append(append(b, byte(len(k))), k...)
	}
	_ = s.SetWriteDeadline(time.Now().Add(headerTimeout))
	_, _ = s.Write(b)
}

// fetchKeys requests the gossip keys from the node at addr, and installs them if they are newer.
func (m *Mesh) fetchKeys(ctx context.Context, addr string) error {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	conn, node, err := m.dial(ctx, addr, alpnJoin, "")
	if err != nil {
		return err
	}
	defer conn.CloseWithError(wire.CloseNormal, "")
	s, err := openStream(ctx, m.newLink(node, conn), StreamKeys)
	if err != nil {
		return err
	}
	_ = s.SetReadDeadline(time.Now().Add(headerTimeout))
	b, err := io.ReadAll(io.LimitReader(s, maxKeysBytes))
	if err != nil {
		return err
	}
	version, keys, err := decodeKeys(b)
	if err != nil || version <= m.gossip.keys() {
		return err
	}
	m.log.Info("received newer gossip keys from a peer", "version", version, "peer", node)
	return m.SetGossipKeys(version, keys)
}

func decodeKeys(b []byte) (version uint64, keys [][]byte, err error) {
	if len(b) < 9 {
		return 0, nil, fmt.Errorf("%w: malformed keys", ErrGossipKey)
	}
	version, b = binary.BigEndian.Uint64(b), b[8:]
	for len(b) > 0 {
		n := 1 + int(b[0])
		if len(b) < n {
			return 0, nil, fmt.Errorf("%w: malformed keys", ErrGossipKey)
		}
		keys, b = append(keys, b[1:n]), b[n:]
	}
	return version, keys, nil
}
