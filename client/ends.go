package client

// Ends counts the sessions of a client that have ended.
type Ends struct {
	// Moved were asked by their node to go, Lost are all others but the one that
	// Close or Suspend ends.
	Moved int `json:"moved"`
	Lost  int `json:"lost"`
}

// Ends returns how the sessions so far have ended.
func (c *Client) Ends() Ends {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.ends
}

func (c *Client) count(asked bool) {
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
