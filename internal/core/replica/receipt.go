package replica

import "github.com/starling-im/starling/room"

// maxReceiptBytes spares longer commands the decoding. A receipt that is longer only loses its deferral.
const maxReceiptBytes = 512

// IsReceipt reports whether an encoded command marks a conversation as read or delivered. Clients send
// these in the background, so they can wait for a message's entry. It is for consensus.Config.Deferrable.
func IsReceipt(command []byte) bool {
	if len(command) > maxReceiptBytes {
		return false
	}
	c, err := room.DecodeCommand(command)
	if err != nil || c.Kind != room.Mark || c.Detail == nil {
		return false
	}
	return c.Detail.Key == room.MarkRead || c.Detail.Key == room.MarkDelivered
}
