package client

// Ends counts a client's disconnects by cause. Those caused by Close or Suspend are not counted.
type Ends struct {
	// Moved counts the sessions whose node asked the client to reconnect elsewhere, as in a drain.
	// Lost counts all others.
	Moved int `json:"moved"`
	Lost  int `json:"lost"`
}

// Ends returns the client's disconnect counts since Dial.
func (c *Client) Ends() Ends {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.ends
}

func (c *Client) countDisconnect(asked bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.active.Err() != nil:
	case asked:
		c.ends.Moved++
	default:
		c.ends.Lost++
	}
}
