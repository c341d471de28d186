package wire

import "google.golang.org/protobuf/encoding/protowire"

// The numbers of the fields Frame.pending and Pending.follow.
const framePending, pendingFollow = 25, 1

// EncodePending encodes p for [AppendPending]. p.Follow must be 0.
func EncodePending(p *Pending) []byte { return AppendMessage(nil, p)[headerLen:] }

// AppendPending appends a Pending frame for one subscription. Subscriptions share the encoded rest.
func AppendPending(dst []byte, follow uint64, encoded []byte) []byte {
	body := protowire.SizeTag(pendingFollow) + protowire.SizeVarint(follow) + len(encoded)
	dst = appendHeader(dst, 0, protowire.SizeTag(framePending)+protowire.SizeBytes(body))
	dst = protowire.AppendTag(dst, framePending, protowire.BytesType)
	dst = protowire.AppendVarint(dst, uint64(body))
	dst = protowire.AppendTag(dst, pendingFollow, protowire.VarintType)
	dst = protowire.AppendVarint(dst, follow)
	return append(dst, encoded...)
}
