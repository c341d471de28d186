package client

import "github.com/starling-im/starling/wire"

// expiring refreshes the session's token in the background, with retries. If none succeeds, the
// link ends when the old token expires.
func (l *link) expiring(*wire.Expiring) {
	l.c.spawn(func() {
		for tries := 0; l.ctx.Err() == nil; tries++ {
			err := l.renew()
			if err == nil {
				return
			}
			l.c.cfg.Log.Info("cannot refresh the session token yet", "err", err)
			pause(l.ctx, halfJitter(tries, fullMin, fullMax))
		}
	})
}

// renew sends a new token to the node and stores the resume token from the response. A guest sends
// an empty token.
func (l *link) renew() (err error) {
	var token string
	if l.c.cfg.Token != nil {
		if token, err = l.c.cfg.Token(l.ctx); err != nil {
			return &tokenError{err}
		}
	}
	f, err := l.session.Ask(l.ctx, &wire.Frame{Body: &wire.Frame_Refresh{Refresh: &wire.Refresh{Token: token}}})
	if err != nil {
		return err
	}
	l.c.mu.Lock()
	defer l.c.mu.Unlock()
	if l.c.link == l {
		l.c.resume = f.GetRefreshed().GetResumeToken()
	}
	return nil
}

// User returns the user of the client's token.
func (c *Client) User() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.welcome.GetUser()
}
