package router

import (
	"context"
	"maps"

	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// endApp forgets where a deleted app's rooms were, and fails the sends that wait for a lookup.
func (rt *Router) endApp(app string) {
	var searching []room.ID
	rt.mu.Lock()
	for _, rooms := range []map[room.ID]Location{rt.locations.young, rt.locations.old} {
		maps.DeleteFunc(rooms, func(id room.ID, _ Location) bool { return id.App == app })
	}
	for id, s := range rt.searches {
		if id.App == app && len(s.queued) > 0 {
			searching = append(searching, id)
		}
	}
	rt.mu.Unlock()
	for _, id := range searching {
		rt.refuse(id, nil, wire.AsError(cluster.AppEnded(app)))
	}
}

// purgeApp deletes the pending sends of a deleted app.
func (rt *Router) purgeApp(app cluster.EndedApp) error {
	return rt.pending.DropApp(rt.cfg.Tasks.Context(), app.Name)
}

// appLifetime returns a context that ends with the app that has the name now.
func (rt *Router) appLifetime(app string) context.Context {
	lifetime := rt.cfg.Cluster.AppContext(app)
	if rt.cfg.Cluster.State().Version() == 0 { // the node is starting, and knows no app yet
		return context.Background()
	}
	return lifetime
}
