package edge

// checkSuspended returns the error of Config.CheckUser. A token with act_as is the app's backend,
// which must not be locked out by the suspension of a user with its name.
func (d *Door) checkSuspended(id Identity) error {
	if d.cfg.CheckUser == nil || id.ActAs {
		return nil
	}
	return d.cfg.CheckUser(id.App, id.User)
}
