package directory

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
)

// Rank returns choices in order of preference for a key. The directory uses it to pick a room's
// region and group, so it must give the same result on every node and in every release.
type Rank func(key string, choices []string) []string

// State is one immutable version of the directory. It is safe for concurrent use. Callers must not
// modify the values that its methods return.
type State struct {
	rank              Rank
	version           uint64
	apps              map[string]App
	nodes             map[string]Node
	groups            map[uint32]Group
	exceptions        map[roomKey][]exceptionVersion // the last element is current
	placement         uint64                         // see Placement
	paused            bool                           // see Paused
	directoryReplicas Replicas                       // see Root
	earlier           map[string][]Earlier           // by app, including deleted apps; oldest first
	tokens            map[string]Token               // join tokens
	revoked           map[string]bool                // nodes
	secret            SecretState
	gossip            GossipKeys
	revocations       map[string][]Expelled // by app
	level             Level                 // see Level
	deletions         []Deletion            // see Deletions
	released          uint64                // see Released
	sites             map[string]Site
	homes             map[string]appHomes       // by app
	suspensions       map[string]appSuspensions // by app
	recoveries        map[uint32]uint64         // see ConfirmedEpoch
	closures          map[string]Closure        // by region
	lenders           map[string]Lenders        // by region
	spread            bool                      // see Spread
	rehearsal         bool                      // see Rehearsal

	// Indexes derived from the fields above.
	keys    map[string]Key
	issuers map[string][]Issuer // by URL
	regions map[string]region
	pools   map[pool]region
	nodesIn map[string][]Node // by region, sorted; nil while a change makes the indexes invalid
	deleted map[string]uint64 // see LastDeletionOf
	reused  uint64            // see LastReused
}

// roomKey identifies the room of an exception.
type roomKey struct{ app, room string }

// New returns an empty directory, for a cluster that has not been initialized.
func New(rank Rank) *State {
	return &State{
		rank: rank, apps: map[string]App{}, nodes: map[string]Node{}, groups: map[uint32]Group{},
		exceptions: map[roomKey][]exceptionVersion{}, earlier: map[string][]Earlier{},
		tokens: map[string]Token{}, revoked: map[string]bool{}, revocations: map[string][]Expelled{},
	}
}

// Version counts the changes that had an effect; 0 is the empty directory.
func (s *State) Version() uint64 { return s.version }

// App returns an app by its name.
func (s *State) App(name string) (App, bool) {
	a, ok := s.apps[name]
	return a, ok
}

// Apps returns all apps, sorted by name.
func (s *State) Apps() []App { return sortedValues(s.apps) }

// Key returns a key by its ID, with its app. If several apps use the ID, it is the key of
// the first app by name; see KeyOf.
func (s *State) Key(id string) (Key, bool) {
	k, ok := s.keys[id]
	return k, ok
}

// KeyOf returns a key of an app by its ID.
func (s *State) KeyOf(app, id string) (Key, bool) {
	for _, k := range s.apps[app].Keys {
		if k.ID == id {
			k.App = app
			return k, true
		}
	}
	return Key{}, false
}

// Group returns a group by its id.
func (s *State) Group(id uint32) (Group, bool) {
	g, ok := s.groups[id]
	return g, ok
}

// Groups returns all groups except group 0, sorted by ID.
func (s *State) Groups() []Group {
	return slices.SortedFunc(maps.Values(s.groups), func(a, b Group) int { return int(a.ID) - int(b.ID) })
}

// Nodes returns all nodes, sorted by ID.
func (s *State) Nodes() []Node { return sortedValues(s.nodes) }

// Root returns the last reported replicas of group 0, which holds the directory itself. The result
// is empty while the group has its initial replicas.
func (s *State) Root() Replicas { return s.directoryReplicas }

// Paused reports whether automatic replica placement is paused; see Change.Reconcile.
func (s *State) Paused() bool { return s.paused }

// Apply returns the directory after a change. It returns s itself if c has no effect, and s and a
// *Refusal if c is invalid. The result may retain c's slices, so the caller must not modify them.
func (s *State) Apply(c Change) (*State, error) {
	next := *s
	next.nodesIn = nil
	if r := next.apply(c); r != nil {
		return s, r
	}
	if next.same(s) {
		return s, nil
	}
	if next.nodesIn == nil { // the change affects no index
		next.nodesIn = s.nodesIn
	}
	next.version++
	return &next, nil
}

// apply applies c to a shallow copy of a State. Maps must be cloned before they are written.
func (s *State) apply(c Change) *Refusal {
	var r *Refusal
	switch c.op() {
	case opInit:
		if s.version > 0 {
			return nil
		}
		*s = *New(s.rank)
		r = s.bootstrap(c.Init)
	case opAppPut:
		s.addOrReplaceApp(c.PutApp)
	case opAppReplace:
		r = s.replaceUnchangedApp(c.ReplaceApp)
	case opAppDelete:
		r = s.deleteApp(c.DeleteApp)
	case opAppEnd, opAppsRelease:
		r = s.changeDeletions(c)
	case opNodePut:
		s.nodes = maps.Clone(s.nodes)
		s.nodes[c.PutNode.ID] = c.PutNode
	case opNodeDelete:
		r = s.deleteNode(c.DeleteNode)
	case opExceptionPut, opExceptionDelete, opRoomMove, opUserExpel, opHomesSet, opDelegate, opSuspend, opRecoveryConfirm:
		return s.applyFrequent(c)
	case opIssuerPut, opIssuerDelete, opAppSet, opKeyPut, opKeyDelete, opHookPut:
		r = s.changeApp(c)
	case opRulePut:
		r = s.putRule(c.PutRule)
	case opRuleDelete:
		r = s.deleteRule(c.DeleteRule)
	case opGroupsAdd:
		r = s.addGroups(c.AddGroups)
	case opGroupPut:
		r = s.putGroup(c.PutGroup)
	case opSettle:
		r = s.settle(c.Settle)
	case opReconcile:
		r = s.reconcile(c.Reconcile)
	case opRehearsal:
		r = s.setRehearsal(c.Rehearsal)
	case opTokenPut:
		r = s.putToken(c.PutToken)
	case opTokenDelete:
		r = s.deleteToken(c.DeleteToken)
	case opJoin:
		r = s.join(c.Join)
	case opNodeRevoke:
		r = s.revoke(c.RevokeNode)
	case opNodeLeave, opNodeStay:
		r = s.setLeaving(c.LeaveNode+c.StayNode, c.LeaveNode != "")
	case opLevelRaise:
		r = s.raiseLevel(c.RaiseLevel)
	case opSitePut, opSiteRemove:
		r = s.changeSite(c)
	case opGroupChoose:
		r = s.putChoice(c.ChooseNode)
	case opRegionClose, opRegionOpen, opSpread, opLendersSet:
		r = s.changeRegions(c)
	case opGossipPut, opSecretPut:
		r = s.changeKeys(c)
	default:
		r = refuse(CodeBadRequest, "a change must set exactly one operation")
	}
	if r != nil {
		return r
	}
	s.index()
	s.startLocality()
	return s.check()
}

// applyFrequent applies the changes that validate only themselves, and affect no index.
func (s *State) applyFrequent(c Change) *Refusal {
	switch c.op() {
	case opExceptionPut:
		return s.putException(c.PutException)
	case opExceptionDelete:
		return s.deleteException(c.DeleteException)
	case opRoomMove:
		return s.moveRoom(c.MoveRoom)
	case opUserExpel:
		return s.revokeSessions(c.Expel)
	case opSuspend:
		return s.suspend(c.Suspend)
	case opDelegate:
		return s.delegate(c.Delegate)
	case opRecoveryConfirm:
		return s.confirmRecovery(c.ConfirmRecovery)
	}
	return s.setUserHomes(c.SetHomes, false)
}

func (s *State) reconcile(what string) *Refusal {
	if what != Pause && what != Resume {
		return refuse(CodeBadRequest, "invalid reconcile value %q: must be %s or %s", what, Pause, Resume)
	}
	s.paused = what == Pause
	return nil
}

func (s *State) addOrReplaceApp(a App) {
	was, ok := s.apps[a.Name]
	s.apps = maps.Clone(s.apps)
	s.putApp(a)
	if ok {
		s.recordEarlier(was, s.apps[a.Name])
	}
}

func (s *State) deleteApp(name string) *Refusal {
	was, ok := s.apps[name]
	if !ok {
		return refuse(CodeNotFound, "app %q not found", name)
	}
	s.apps = maps.Clone(s.apps)
	delete(s.apps, name)
	s.revocations = maps.Clone(s.revocations)
	delete(s.revocations, name)
	s.recordEarlier(was, App{})
	s.deleteSiteApp(name)
	s.setAppHomes(name, appHomes{})
	s.setSuspensions(name, nil)
	return nil
}

func (s *State) deleteNode(id string) *Refusal {
	if _, ok := s.nodes[id]; !ok {
		return refuse(CodeNotFound, "node %q not found", id)
	}
	for _, g := range s.Groups() {
		if r := g.Replicas(); slices.Contains(r.Voters, id) || slices.Contains(r.Learners, id) {
			return refuse(CodeConflict, "node %q still has a replica of group %d", id, g.ID)
		}
	}
	if slices.Contains(s.directoryReplicas.Voters, id) || slices.Contains(s.directoryReplicas.Learners, id) {
		return refuse(CodeConflict, "node %q still has a replica of group 0", id)
	}
	left := s.nodes[id]
	s.nodes = maps.Clone(s.nodes)
	delete(s.nodes, id)
	return s.leaveSite(left)
}

func (s *State) same(t *State) bool {
	if s.rehearsal != t.rehearsal {
		return false
	}
	return s.LastDeletion() == t.LastDeletion() && s.released == t.released && reflect.DeepEqual(s.sites, t.sites) && reflect.DeepEqual(s.homes, t.homes) &&
		s.level == t.level && s.secret == t.secret && s.placement == t.placement && s.paused == t.paused && reflect.DeepEqual(s.apps, t.apps) && maps.Equal(s.nodes, t.nodes) && reflect.DeepEqual(s.directoryReplicas, t.directoryReplicas) &&
		reflect.DeepEqual(s.groups, t.groups) && reflect.DeepEqual(s.exceptions, t.exceptions) && reflect.DeepEqual(s.earlier, t.earlier) &&
		reflect.DeepEqual(s.tokens, t.tokens) && maps.Equal(s.revoked, t.revoked) && reflect.DeepEqual(s.gossip, t.gossip) && reflect.DeepEqual(s.revocations, t.revocations) &&
		reflect.DeepEqual(s.suspensions, t.suspensions) && maps.Equal(s.recoveries, t.recoveries) && reflect.DeepEqual(s.closures, t.closures) && s.spread == t.spread &&
		reflect.DeepEqual(s.lenders, t.lenders)
}

// putApp stores a copy of a. Empty lists become nil, as they are after a snapshot.
func (s *State) putApp(a App) {
	a = s.withKeysDeletedEarlier(a)
	added := a.DeletedKeys
	a.DeletedKeys = s.apps[a.Name].DeletedKeys // so that no change revives a deleted key
	a = a.WithDeletedKeys(added)
	a.RevocationLog = a.RevocationLog || s.apps[a.Name].RevocationLog
	a.KeptSignIns = a.KeptSignIns || s.apps[a.Name].KeptSignIns
	a.E2EEUsed = a.E2EEUsed || a.E2EE || s.apps[a.Name].E2EEUsed
	a.Rules, a.Keys, a.Issuers = cloneOrNil(a.Rules), cloneOrNil(a.Keys), cloneOrNil(a.Issuers)
	for i, r := range a.Rules {
		a.Rules[i].Class = r.normalized()
	}
	for i, k := range a.Keys {
		a.Keys[i].Scopes = cloneOrNil(k.Scopes)
	}
	for i, is := range a.Issuers {
		a.Issuers[i].Audiences = cloneOrNil(is.Audiences)
	}
	a.Hooks = cloneOrNil(a.Hooks)
	for i, h := range a.Hooks {
		h.Secrets, h.Events, h.Words, h.Domains = cloneOrNil(h.Secrets), cloneOrNil(h.Events), cloneOrNil(h.Words), cloneOrNil(h.Domains)
		a.Hooks[i] = h
	}
	s.apps[a.Name] = a
}

// cloneOrNil copies a list that earlier states may share. An empty list becomes nil.
func cloneOrNil[T any](list []T) []T { return append([]T(nil), list...) }

// bootstrap applies an Init, which must have no placement history.
func (s *State) bootstrap(i Init) *Refusal {
	for _, g := range i.Groups {
		if g.Since != 0 || !reflect.ValueOf(g.Now).IsZero() {
			return refuse(CodeBadRequest, "new group %d must not have a placement history", g.ID)
		}
	}
	for _, e := range i.Exceptions {
		if e.From != 0 {
			return refuse(CodeBadRequest, "the new placement exception of room %q must not have a history", e.Room)
		}
	}
	return s.fill(i)
}

// fill loads the entries of an Init or a snapshot into an empty state.
func (s *State) fill(i Init) *Refusal {
	for _, a := range i.Apps {
		s.putApp(a)
	}
	for _, n := range i.Nodes {
		s.nodes[n.ID] = n
	}
	for _, g := range i.Groups {
		g.Class, g.Origin.Class = g.normalized(), g.Origin.normalized()
		s.groups[g.ID] = g
	}
	for _, e := range i.Exceptions {
		s.exceptions[roomKey{e.App, e.Room}] = []exceptionVersion{{e.From, e.Group}}
	}
	if len(s.apps) != len(i.Apps) || len(s.nodes) != len(i.Nodes) || len(s.groups) != len(i.Groups) || len(s.exceptions) != len(i.Exceptions) {
		return refuse(CodeConflict, "duplicate app, node, group or placement exception")
	}
	return nil
}

// index rebuilds the lookup indexes.
func (s *State) index() {
	s.keys, s.regions, s.pools = map[string]Key{}, map[string]region{}, map[pool]region{}
	for _, a := range s.apps {
		for _, k := range a.Keys {
			if other, ok := s.keys[k.ID]; !ok || a.Name < other.App {
				k.App = a.Name
				s.keys[k.ID] = k
			}
		}
	}
	s.indexIssuers()
	s.indexDeletions()
	s.nodesIn = nil
	if len(s.sites) > 0 {
		s.nodesIn = make(map[string][]Node, len(s.sites))
	}
	for _, n := range s.nodes {
		if s.regions[n.Region] = (region{}); s.nodesIn != nil {
			s.nodesIn[n.Region] = append(s.nodesIn[n.Region], n)
		}
	}
	for _, nodes := range s.nodesIn {
		slices.SortFunc(nodes, func(a, b Node) int { return cmp.Compare(a.ID, b.ID) })
	}
	for _, g := range s.Groups() {
		in := g.pool()
		s.regions[in.region], s.pools[in] = s.regions[in.region].with(g), s.pools[in].with(g)
	}
}

// with returns r with g added.
func (r region) with(g Group) region {
	if r.groups == nil {
		r.groups = map[string]Group{}
	}
	name := groupName(g.ID)
	r.names = append(r.names, name)
	r.groups[name] = g
	return r
}
