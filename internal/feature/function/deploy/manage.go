package deploy

import (
	"context"
	"maps"
	"slices"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

func noFunction(app, name string) error {
	return wire.Errorf(wire.CodeNotFound, "app %q has no function %.80q", app, name)
}

func (s *Service) checkApp(app string) error {
	if _, ok := s.cfg.Cluster.State().App(app); !ok {
		return cluster.NoApp(app)
	}
	return nil
}

// checkDeployer returns an error unless p may choose code for an app.
func (s *Service) checkDeployer(p relay.Peer, app string) error {
	switch err := s.checkApp(app); {
	case err != nil:
		return err
	case app == directory.SystemApp:
		return badRequest("the system app %q cannot have functions", app)
	case !p.Grants(grant.Read, "") || !p.Grants(grant.Send, ""):
		return wire.Errorf(wire.CodeForbidden, "deploying a function also requires the read and send scopes, because it reads and sends messages")
	}
	return s.cfg.Cluster.Require(directory.LevelConsumers, "a function")
}

// current returns the document of an app, which the caller must not modify.
func (s *Service) current(ctx context.Context, app string) (document, error) {
	err := s.checkApp(app)
	if err == nil {
		err = s.Ready(ctx, app)
	}
	return s.snapshot(app).doc, err
}

// list handles admin.Functions.
func (s *Service) list(ctx context.Context, _ relay.Peer, a admin.FunctionsArgs) (admin.FunctionPage, error) {
	d, err := s.current(ctx, a.App)
	infos := []admin.FunctionInfo{}
	for _, f := range d.Functions {
		if f.Name > a.After {
			infos = append(infos, f.describe())
		}
	}
	page := query.Fit(infos)
	return admin.FunctionPage{Functions: page, More: len(page) < len(infos)}, err
}

// show handles admin.ShowFunction.
func (s *Service) show(ctx context.Context, _ relay.Peer, a admin.FunctionArgs) (admin.FunctionInfo, error) {
	d, err := s.current(ctx, a.App)
	if err != nil {
		return admin.FunctionInfo{}, err
	}
	i, ok := d.find(a.Name)
	if !ok {
		return admin.FunctionInfo{}, noFunction(a.App, a.Name)
	}
	return d.Functions[i].describe(), nil
}

// edit changes an existing function and describes the result.
func (s *Service) edit(ctx context.Context, app, name string, change func(*document, *function) error) (info admin.FunctionInfo, err error) {
	if err := s.checkApp(app); err != nil {
		return info, err
	}
	_, err = s.update(ctx, app, func(d *document) error {
		i, ok := d.find(name)
		if !ok {
			return noFunction(app, name)
		}
		f := &d.Functions[i]
		if err := change(d, f); err != nil {
			return err
		}
		info = f.describe()
		return nil
	})
	return info, err
}

// delete handles admin.DeleteFunction.
func (s *Service) delete(ctx context.Context, _ relay.Peer, a admin.FunctionArgs) (admin.FunctionInfo, error) {
	return s.edit(ctx, a.App, a.Name, func(d *document, _ *function) error {
		d.Functions = slices.DeleteFunc(slices.Clone(d.Functions), func(f function) bool { return f.Name == a.Name })
		return nil
	})
}

// rollback handles admin.RollbackFunction.
func (s *Service) rollback(ctx context.Context, p relay.Peer, a admin.RollbackFunctionArgs) (admin.FunctionInfo, error) {
	if err := s.checkDeployer(p, a.App); err != nil {
		return admin.FunctionInfo{}, err
	}
	return s.edit(ctx, a.App, a.Name, func(_ *document, f *function) error {
		var retained []uint32
		for i := range f.Versions {
			v := &f.Versions[i]
			if v.Number == a.Version || a.Version == 0 && v.Number < f.Active {
				if v.Number != f.Active {
					if err := s.admitCheck(a.App, f, *v); err != nil {
						return err
					}
					if err := refuseWider(f.describe().Function, v.describe(f.Name)); err != nil && !a.Widen {
						return err
					}
					f.Active, v.Deployed, v.RolledBack = v.Number, s.now(), false
					for newer := range i {
						f.Versions[newer].RolledBack = s.cfg.Cluster.Supports(directory.LevelLifecycle)
					}
				}
				return nil
			}
			retained = append(retained, v.Number)
		}
		if a.Version == 0 {
			return wire.Errorf(wire.CodeNotFound, "function %q has no version before %d: the retained versions are %v", f.Name, f.Active, retained)
		}
		return wire.Errorf(wire.CodeNotFound, "function %q has no version %d: the retained versions are %v", f.Name, a.Version, retained)
	})
}

// putSecret handles admin.PutFunctionSecret.
func (s *Service) putSecret(ctx context.Context, _ relay.Peer, a admin.PutFunctionSecretArgs) (admin.FunctionInfo, error) {
	return s.edit(ctx, a.App, a.Name, func(_ *document, f *function) error { return f.addSecrets(map[string]string{a.Secret: a.Value}) })
}

// deleteSecret handles admin.DeleteFunctionSecret.
func (s *Service) deleteSecret(ctx context.Context, _ relay.Peer, a admin.DeleteFunctionSecretArgs) (admin.FunctionInfo, error) {
	return s.edit(ctx, a.App, a.Name, func(_ *document, f *function) error {
		delete(f.Secrets, a.Secret)
		return nil
	})
}

func (f *function) addSecrets(secrets map[string]string) error {
	if f.Secrets == nil {
		f.Secrets = map[string]string{}
	}
	maps.Copy(f.Secrets, secrets)
	return checkSecrets(f.Secrets)
}
