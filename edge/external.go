package edge

var errChannelsChanged = errRevoked("the user's channels have changed")

// withChannels completes the identity of an external user. since is the claim of its token.
func (d *Door) withChannels(id Identity, since int64) (_ Identity, err error) {
	if d.cfg.External != nil && id.Reader() != "" {
		id.External, err = d.cfg.External(id.App, id.User, since)
	}
	return id, err
}

// checkChannels returns an error unless an identity still has the channels with which it began. Ending
// the session ends all that it has subscribed to or watches.
func (d *Door) checkChannels(id Identity) error {
	if now, err := d.withChannels(id, 0); err != nil || now.External != id.External {
		return errChannelsChanged
	}
	return nil
}
