package retention

import (
	"cmp"
	"slices"
	"time"

	"github.com/starling-im/starling/internal/peerop"
)

// backlog summarizes the unfinished erasures in the log of one app.
type backlog struct {
	group  uint32 // of the log
	users  int
	oldest int64 // Unix ms
}

func (s *Service) publishBacklog(app string, group uint32, u *unfinishedErasures) {
	b := backlog{group: group, users: len(u.users), oldest: anyTime}
	for _, job := range u.users {
		b.oldest = min(b.oldest, job.recorded)
	}
	if b.users == 0 {
		s.backlogs.Delete(app)
	} else {
		s.backlogs.Store(app, b)
	}
}

// Unfinished describes the erasures that this node has yet to finish, as the leader of their apps' logs.
func (s *Service) Unfinished() (all []peerop.UnfinishedErasures) {
	c := s.cfg.Cluster
	for key, value := range s.backlogs.Range {
		app, b := key.(string), value.(backlog)
		if s.cfg.Replicas.Host().Leader(b.group) != c.Node {
			s.backlogs.Delete(app) // the next leader reports them
			continue
		}
		cutOff := slices.DeleteFunc(c.GroupsOf(app), func(group uint32) bool { return !s.cfg.Router.GroupCutOff(group) })
		age := c.Now().Sub(time.UnixMilli(b.oldest))
		all = append(all, peerop.UnfinishedErasures{App: app, Users: b.users, Age: age, CutOff: cutOff})
	}
	slices.SortFunc(all, func(a, b peerop.UnfinishedErasures) int { return cmp.Compare(a.App, b.App) })
	return all
}
