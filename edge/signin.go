package edge

var errSignedOut = errRevoked("the device was signed out")

// checkSignIn refuses the token of a device that was signed out. It may block.
func (d *Door) checkSignIn(c jwtClaims) error {
	if c.SignIn == "" || d.cfg.SignedIn == nil {
		return nil
	}
	if ok, err := d.cfg.SignedIn(c.App, c.Subject, c.SignIn); ok || err != nil {
		return err
	}
	return errSignedOut
}

// watchSignIn makes w, a listed watch, end with the sign-in of a token, instead of an earlier token's.
func (d *Door) watchSignIn(w *watch, id Identity, signIn string) {
	t := &d.watches
	t.mu.Lock()
	defer t.mu.Unlock()
	if _, listed := t.byApp[id.App][w]; !listed {
		return
	}
	w.stopSignIn()
	if signIn != "" && d.cfg.WatchSignIn != nil {
		w.unwatchSignIn = d.cfg.WatchSignIn(id.App, id.User, signIn, func() { w.revoke(errSignedOut) })
	}
}

// stopSignIn needs the lock of the watchTable.
func (w *watch) stopSignIn() {
	if w.unwatchSignIn != nil {
		w.unwatchSignIn()
		w.unwatchSignIn = nil
	}
}
