package starling

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"slices"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
)

// directoryVoters are the nodes of group 0: like those of a group whose home
// is the first region, so that every node computes the same ones.
func (c Config) directoryVoters() []string {
	if len(c.Directory) > 0 {
		return c.Directory
	}
	return geo.Voters(c.regions()[0], geo.Survive(c.Survive), c.sites(), geo.Pops(), "directory")
}

// firstDirectory is the directory of a new mesh.
func (c Config) firstDirectory() directory.Init {
	first := directory.Init{}
	for _, p := range c.Peers {
		first.Nodes = append(first.Nodes, directory.Node{ID: p.ID, Region: p.Region, Addr: p.Addr, Key: p.Key, Signer: p.Signer})
	}
	id := uint32(1)
	for _, region := range c.regions() {
		for range c.initialGroups(region) {
			voters := geo.Voters(region, geo.Survive(c.Survive), c.sites(), geo.Pops(), fmt.Sprint("group/", id))
			if len(voters) == 0 { // no node is there yet: the first one keeps a place for those that come
				voters = []string{c.Peers[0].ID}
			}
			first.Groups = append(first.Groups, directory.Group{ID: id, Region: region, Voters: voters})
			id++
		}
	}
	for _, a := range c.Apps {
		app := directory.App{Name: a.Name, Open: a.Open, Homes: a.Homes, Settings: directory.Settings{Guests: a.Guests, ChatPage: a.ChatPage}}
		app.Calls = a.Calls && c.maxLevel() >= directory.LevelDerivedLists
		app.Locality = c.startsWithLocality(a)
		app.AnyRegion = app.Locality && len(app.Homes) == 0
		if len(app.Homes) == 0 {
			app.Homes = c.regions()
		}
		for _, k := range a.Keys {
			secret, _ := base64.StdEncoding.DecodeString(k.Secret) // checked before
			app.Keys = append(app.Keys, directory.Key{ID: k.ID, Secret: secret, Scopes: k.Scopes})
		}
		first.Apps = append(first.Apps, app)
	}
	return first
}

// initialGroups returns the number of groups with which a region starts.
func (c Config) initialGroups(region string) int {
	peers := slices.DeleteFunc(slices.Clone(c.Peers), func(p Peer) bool { return p.Region != region })
	return cmp.Or(c.GroupsPerRegion, geo.GroupsFor(geo.Survive(c.Survive), len(peers)))
}

// startsWithLocality reports whether an app of a new cluster has locality. A cluster that starts with
// several nodes must ask for it, because one of them may run a release that cannot read the setting.
func (c Config) startsWithLocality(a App) bool {
	wanted := a.Locality || len(c.Peers) == 1
	return wanted && a.Name != directory.SystemApp && c.maxLevel() >= directory.LevelRelease05
}
