package peerop

import "github.com/starling-im/starling/api/admin"

var (
	// Channels returns the next public channels of a group that the node leads or, with Browse, holds.
	Channels = admin.Define[ChannelsArgs, FoundChannels](admin.Spec{Name: "channels.here", Permission: admin.NodeOnly})
	// IncomingChanged returns once the node has an app's latest incoming webhooks.
	IncomingChanged = admin.Define[IncomingChangedArgs, []struct{}](admin.Spec{Name: "rooms.webhooks.changed.here", Permission: admin.NodeOnly})
)

// ChannelsArgs are the arguments of Channels.
type ChannelsArgs struct {
	App    string `arg:"envelope"`
	Group  uint32
	Region string // of the node that asks, for residency rules
	Reader string // "" = a backend
	Query  string
	Cursor string
	Limit  uint32
	Exact  bool `arg:"flag=exact"`
	// Browse accepts a replica that has recently heard from its leader. It needs feature level 6.
	Browse bool `arg:"flag=browse"`
	// Digest says that Query is the digest of a name, and asks only for the IDs of the channels that have
	// it. It needs feature level 7.
	Digest bool `arg:"flag=digest"`
}

// FoundChannels is the result of Channels.
type FoundChannels struct {
	Channels   []admin.Channel `json:"channels"`
	More       bool            `json:"more,omitzero"`
	Incomplete bool            `json:"incomplete,omitzero"`
}

// IncomingChangedArgs are the arguments of IncomingChanged.
type IncomingChangedArgs struct {
	App string `arg:"envelope"`
}
