package edge

// checkSuspended returns the error of Config.CheckUser or Config.CheckBackend. A token with act_as is the
// app's backend, which must not be locked out by the suspension of a user with its name.
func (d *Door) checkSuspended(id Identity) error {
	if id.ActAs && d.cfg.CheckBackend != nil {
		return d.cfg.CheckBackend(id.App)
	}
	if d.cfg.CheckUser == nil || id.ActAs {
		return nil
	}
	return d.cfg.CheckUser(id.App, id.User)
}
