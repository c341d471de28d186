package deploy

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/appstore"
	"github.com/starling-im/starling/internal/core/sendcheck"
	"github.com/starling-im/starling/internal/feature/function/sandbox"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/textfile"
	"github.com/starling-im/starling/wire"
)

const wasmMagic = "\x00asm"

// deployment is one checked request to deploy a file.
type deployment struct {
	s         *Service
	app, name string
	source    []byte
	secrets   map[string]string
	version   version // without a number, and incomplete until build
	packed    []byte  // the compressed code; nil until build
}

func (s *Service) newDeployment(a admin.DeployFunctionArgs) (d *deployment, err error) {
	d = &deployment{s: s, app: a.App, name: a.Name, source: a.Spec.Source, secrets: a.Spec.Secrets}
	if d.version.settings, err = checkSpec(a.App, a.Name, a.Spec); err != nil {
		return nil, err
	}
	if a.Spec.FailOpen || a.Spec.FailOpenAtSites {
		if err := s.cfg.Cluster.Require(directory.LevelRelease08, "a function that fails open"); err != nil {
			return nil, err
		}
	}
	if slices.Contains(a.Spec.Rooms, admin.AllFunctionRooms) {
		if err := s.cfg.Cluster.Require(directory.LevelRelease08, "the room prefix '*'"); err != nil {
			return nil, err
		}
	}
	if a.Spec.Upload != "" {
		if d.source, err = s.uploads.file(a.App, a.Spec.Upload); err != nil {
			return nil, err
		}
	}
	extension := ".js"
	if bytes.HasPrefix(d.source, []byte(wasmMagic)) {
		extension = ".wasm"
	}
	d.version.Filename = cmp.Or(a.Spec.Filename, a.Name+extension)
	return d, nil
}

func (s *Service) now() time.Time { return s.cfg.Cluster.Now().UTC().Truncate(time.Millisecond) }

// run builds the file unless it is already active, and commits it.
func (d *deployment) run(ctx context.Context) (result admin.FunctionDeployment, err error) {
	ctx, cancel := context.WithTimeout(ctx, deployTimeout)
	defer cancel()
	d.version.SourceHash = hashOf(d.source)
	// Building first keeps it out of the time in which other changes must wait.
	if known := d.s.snapshot(d.app).doc; !d.isActive(&known) {
		if err := d.build(ctx); err != nil {
			return result, err
		}
	}
	changed, err := d.s.update(ctx, d.app, func(doc *document) error {
		f, err := d.apply(ctx, doc)
		if err == nil {
			result.Function = f.describe()
		}
		return err
	})
	result.Unchanged = !changed
	if f := result.Function; f.FailClosed && !f.Has(admin.ExportBeforeSend) {
		result.Warnings = append(result.Warnings, "fail_closed has no effect, because the function does not export beforeSend")
	}
	if f := result.Function; f.Has(admin.ExportFetch) && len(f.Rooms) == 0 {
		result.Warnings = append(result.Warnings, "anyone can send this function HTTP requests for any room of the app: limit it with a room prefix")
	}
	return result, err
}

// isActive reports whether the function's active version has the same file and settings.
func (d *deployment) isActive(doc *document) bool {
	i, ok := doc.find(d.name)
	if !ok {
		return false
	}
	v := doc.Functions[i].active()
	return v.SourceHash == d.version.SourceHash && v.Filename == d.version.Filename && bytes.Equal(encode(v.settings), encode(d.version.settings))
}

// build compiles and checks the file, once.
func (d *deployment) build(ctx context.Context) (err error) {
	if d.packed != nil {
		return nil
	}
	v, source := &d.version, d.source
	if !bytes.HasPrefix(source, []byte(wasmMagic)) && !strings.HasSuffix(strings.ToLower(v.Filename), ".wasm") {
		if source, err = textfile.Decode(v.Filename, source); err != nil {
			return badRequest("%v", err)
		}
	}
	kind, code, info, err := d.s.cfg.Sandbox.Build(ctx, d.app, v.Filename, source)
	switch failure := sandbox.KindOf(err); {
	case failure == sandbox.Busy || failure == sandbox.Unavailable:
		return wire.Errorf(wire.CodeUnavailable, "cannot build %s now: %v", v.Filename, err).After(time.Second)
	case err != nil:
		return badRequest("%.2000s", strings.ToValidUTF8(err.Error(), "?"))
	}
	if err := v.inspect(d.app, info); err != nil {
		return badRequest("%s: %v", v.Filename, err)
	}
	if slices.Contains(v.Exports, admin.ExportFetch) {
		if err := d.s.cfg.Cluster.Require(directory.LevelLifecycle, "a function that receives HTTP requests"); err != nil {
			return badRequest("%s", wire.AsError(err).Message) // not retryable, because each attempt builds the file
		}
		if len(v.Rooms) == 0 {
			return badRequest("%s receives HTTP requests, whose sender chooses the room: "+
				"list its rooms with --room-prefix (rooms in the API), or give '*' for all rooms", v.Filename)
		}
	}
	v.Code = peerop.FunctionCode{Kind: string(kind), Hash: hashOf(code), Bytes: len(code)}
	if size := len(encode(v)); size > maxVersionBytes {
		return wire.TooLarge("the function's settings, schedules and tool as JSON", uint64(size), maxVersionBytes)
	}
	d.packed = compress(code)
	return nil
}

// apply makes the deployment part of doc, and returns the function.
func (d *deployment) apply(ctx context.Context, doc *document) (*function, error) {
	active := d.isActive(doc)
	i, exists := doc.find(d.name)
	if !exists {
		if len(doc.Functions) >= MaxFunctions {
			return nil, wire.Errorf(wire.CodeTooMany, "app %q already has %d functions, which is the limit", d.app, MaxFunctions)
		}
		doc.Functions = slices.Insert(doc.Functions, i, function{Name: d.name, Created: d.s.now()})
	}
	f := &doc.Functions[i]
	if err := f.addSecrets(d.secrets); err != nil || active {
		return f, err
	}
	if err := d.build(ctx); err != nil {
		return nil, err
	}
	v, stored := d.version, d.s.cfg.Store.List(d.app, "")
	v.Number, v.Deployed, v.Code.Value = f.Last+1, d.s.now(), doc.valueOf(v.Code.Hash)
	isNew := v.Code.Value == ""
	if isNew {
		v.Code.Value = doc.codeName(v.Code.Hash)
		stored = append(stored, appstore.Info{Name: v.Code.Value, Size: len(d.packed)})
	}
	if err := d.s.admitCheck(d.app, f, v); err != nil {
		return nil, err
	}
	f.activate(v)
	if err := doc.fit(d.app, stored); err != nil {
		return nil, err
	}
	if isNew {
		if _, err := d.s.cfg.Store.Put(ctx, d.app, v.Code.Value, d.packed); err != nil {
			return nil, err
		}
	}
	d.s.warmEverywhere(ctx, peerop.WarmFunctionArgs{App: d.app, Function: d.name, Code: v.Code})
	if f.active().Deployed = d.s.now(); !exists {
		f.Created = f.active().Deployed
	}
	return f, nil
}

// admitCheck returns an error if a site would bypass the beforeSend of a version that is to become active.
func (s *Service) admitCheck(app string, f *function, v version) error {
	check, ok := sendcheck.OfFunction(new(v.describe(f.Name)))
	if !ok {
		return nil
	}
	if f.active() != nil {
		if old, ok := sendcheck.OfFunction(new(f.describe().Function)); ok {
			return check.Admit(s.cfg.Cluster.State(), app, &old)
		}
	}
	return check.Admit(s.cfg.Cluster.State(), app, nil)
}

// activate adds a version. If there are too many, it drops the oldest one that was not active until now.
func (f *function) activate(v version) {
	f.Versions = slices.Insert(f.Versions, 0, v)
	if last := len(f.Versions) - 1; last >= MaxVersions {
		if f.Versions[last].Number == f.Active {
			last--
		}
		f.Versions = slices.Delete(f.Versions, last, last+1)
	}
	f.Active, f.Last = v.Number, v.Number
}
