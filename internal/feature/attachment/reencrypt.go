package attachment

import (
	"context"
)

// reencrypt gives the app's files the current key, in the stores that this node maintains.
func (s *Service) reencrypt(ctx context.Context, app string) error {
	err := s.checkNames()
	if err == nil {
		err = s.reencryptLateLinks(ctx, app)
	}
	for _, st := range s.stores {
		if err == nil && s.tends(st) {
			err = st.files.Reencrypt(ctx, app)
		}
	}
	return err
}

func (s *Service) dropCaches(name string) {
	app, _ := s.cfg.Cluster.State().App(name)
	for _, folder := range s.files.AppFolders(name, app.ID) {
		s.cache.Drop(folder)
	}
	s.parts.dropIf(func(ref fileRef, _ *cachedFile) bool { return ref.App == name })
}
