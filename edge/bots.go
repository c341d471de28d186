package edge

import "github.com/starling-im/starling/wire"

// admitPerson is checkPerson for a new caller. It may block.
func (d *Door) admitPerson(id Identity, c Claims) error {
	if d.cfg.AwaitBots != nil && !id.ActAs && !c.Bot {
		if err := d.cfg.AwaitBots(id.App); err != nil {
			return err
		}
	}
	return d.checkPerson(id, c)
}

// checkPerson refuses a person who has the user ID of a bot, and so could read what others have told it.
// Apps whose users choose their IDs sign such tokens unawares.
func (d *Door) checkPerson(id Identity, c Claims) error {
	if id.ActAs || c.Bot || d.cfg.ReservedForBot == nil || !d.cfg.ReservedForBot(id.App, id.User) {
		return nil
	}
	return wire.Errorf(wire.CodeForbidden, "the user ID %q is reserved for a bot: give a person another ID, "+
		"or add the claim starling_bot to the token of the bot's own program", id.User)
}
