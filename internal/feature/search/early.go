package search

import (
	"context"
	"slices"
	"sync"

	"github.com/starling-im/starling/internal/peerop"
)

// Any word may be a user's name, and only all groups together know. Asking them first would double the
// time of every search. So the groups search meanwhile, with a guess of the named users. Their answers
// count only if the guess was exactly right, so it changes no result.

// earlyAnswers has, for each group that has been asked already, the channel that receives its answer.
type earlyAnswers map[uint32]chan groupAnswer

// resolveNamesAndSearch sets the named users in the page's request and in rs. It returns the searches
// that have begun with these users. The caller must call stop when it no longer needs them.
func (pg *page) resolveNamesAndSearch(ctx context.Context, rs requests) (_ earlyAnswers, stop func()) {
	names := pg.names()
	if len(names) == 0 {
		return nil, func() {}
	}
	answers, early := earlyAnswers{}, pg.earlyRequests(rs)
	for _, r := range early {
		answers[r.Group] = make(chan groupAnswer, 1)
	}
	earlyCtx, cancel := context.WithCancel(ctx)
	guessed := make(chan [][]string, 1)
	var searches sync.WaitGroup
	if len(early) > 0 {
		searches.Go(func() {
			guess := pg.guessNamed(earlyCtx, names)
			guessed <- guess
			forEach(early, func(r peerop.SearchRequest) {
				r.Named = guess
				answers[r.Group] <- pg.askGroup(earlyCtx, r, false)
			})
		})
	}
	stop = func() { cancel(); searches.Wait() }

	pg.resolveNames(ctx, names)
	for _, r := range rs {
		r.Named = pg.request.Named
	}
	if len(early) == 0 || !slices.EqualFunc(<-guessed, pg.request.Named, slices.Equal) {
		cancel()
		return nil, stop
	}
	return answers, stop
}

// earlyRequests returns copies of the requests that are worth the risk of a repetition. None is if the
// names need no other node, or if the request may cross an uplink.
func (pg *page) earlyRequests(rs requests) (early []peerop.SearchRequest) {
	c := pg.s.cfg.Cluster
	isRemote := func(group uint32) bool { return !pg.s.cfg.Replicas.Has(group) }
	if c.AtSite() || !slices.ContainsFunc(c.GroupsOf(pg.request.App), isRemote) {
		return nil
	}
	for group, r := range rs {
		if _, ofSite := c.State().SiteOfGroup(group); !ofSite {
			early = append(early, *r)
		}
	}
	return early
}

// guessNamed returns SearchRequest.Named as far as this node's replicas know it. A search of one room
// guesses nobody, because only the users whom that room mentions count there.
func (pg *page) guessNamed(ctx context.Context, names []string) [][]string {
	named := make([][]string, len(pg.query.Parts))
	if len(pg.searchable(pg.named)) == 1 {
		return named
	}
	ctx, cancel := context.WithTimeout(ctx, namesTimeout)
	defer cancel()
	users := pg.s.cfg.Profiles.NamedLocally(ctx, pg.request.App, names)
	for n, part := range pg.query.Parts {
		if i := slices.Index(names, part.Name); i >= 0 {
			named[n] = users[i]
		}
	}
	return named
}
