package backup

import (
	"context"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/wire"
)

// memoryStore is a blob.Store in memory, which refuses names that lead out of an archive.
type memoryStore struct {
	t testing.TB
	sync.Map
}

func (s *memoryStore) name(n string) string {
	if folder, name := path.Split(n); folder != objects+"/" && folder != backups+"/" || name == "" {
		s.t.Errorf("the name %q is outside the archive", n)
	}
	return n
}

func (s *memoryStore) Put(_ context.Context, name string, data []byte) error {
	s.Store(s.name(name), data)
	return nil
}

func (s *memoryStore) Get(_ context.Context, name string) ([]byte, error) {
	data, ok := s.Load(s.name(name))
	if !ok {
		return nil, fs.ErrNotExist
	}
	return data.([]byte), nil
}

func (s *memoryStore) List(_ context.Context, folder string) (all []blob.Listed, err error) {
	s.Range(func(name, data any) bool {
		if strings.HasPrefix(name.(string), folder+"/") {
			all = append(all, blob.Listed{Name: name.(string), Size: int64(len(data.([]byte)))})
		}
		return true
	})
	return all, nil
}

func (s *memoryStore) Delete(_ context.Context, name string) error {
	s.Map.Delete(s.name(name))
	return nil
}

// acceptingMesh accepts every import.
type acceptingMesh struct{ *fake }

func (acceptingMesh) Adopt(_ context.Context, p *wire.Parts) (*wire.Parts, error) {
	answer := &wire.Parts{}
	for _, part := range p.Parts {
		answer.Parts = append(answer.Parts, &wire.Part{App: part.App, Room: part.Room, AfterSeq: part.AfterSeq + uint64(len(part.Events))})
	}
	return answer, nil
}

// read runs every read-only operation on an archive.
func read(t *testing.T, a *Archive) {
	all, _, err := a.List(t.Context())
	if err != nil && wire.Code(err) != wire.CodeNewerFormat {
		t.Fatal(err)
	}
	for _, m := range all {
		damage, err := a.Verify(t.Context(), m, nil)
		r, restored := a.Restore(t.Context(), acceptingMesh{newFake()}, m, RestoreOptions{})
		if err == nil && len(damage) == 0 && restored == nil && r.Failures > 0 {
			t.Fatalf("%+v passed Verify, but Restore failed for %v", m, r.Failed)
		}
		for o := range m.objects() {
			_, _ = a.get(t.Context(), o)
		}
	}
}

// FuzzManifest reads an archive with an arbitrary manifest.
func FuzzManifest(f *testing.F) {
	old, err := filepath.Glob("testdata/archive/backups/*.json")
	if err != nil || len(old) == 0 {
		f.Fatal("there is no archive", err)
	}
	text, err := os.ReadFile(old[0])
	if err != nil {
		f.Fatal(err)
	}
	f.Add(text)
	f.Add([]byte(`{"format":1,"name":"n","apps":{"hash":"../../../dev/zero","size":1}}`))
	f.Add([]byte(`{"format":1,"layers":[{"data":[{}],"index":null}]}`))
	f.Fuzz(func(t *testing.T, text []byte) {
		s := &memoryStore{t: t}
		s.Store(path.Join(backups, "n."+hashOf(text)+".json"), text)
		read(t, Open(s, nil))
	})
}

// FuzzObjects reads an archive whose index, data and apps objects have valid hashes and arbitrary
// content.
func FuzzObjects(f *testing.F) {
	a := Open(blob.Folder("testdata/archive"), nil)
	all, _, err := a.List(f.Context())
	if err != nil {
		f.Fatal(err)
	}
	var parts [][]byte
	for o := range all[0].objects() {
		plain, err := a.get(f.Context(), o)
		if err != nil {
			f.Fatal(err)
		}
		parts = append(parts, plain)
	}
	f.Add(parts[0], parts[1], parts[2])
	f.Add([]byte(`[{"name":"","rules":[{}]}]`), parts[2], parts[1])
	f.Fuzz(func(t *testing.T, apps, data, index []byte) {
		a := Open(&memoryStore{t: t}, nil)
		put := func(plain []byte) Object {
			o, err := a.put(t.Context(), plain)
			ok(t, err)
			return o
		}
		m := &Manifest{Format: format, Name: "n", Apps: put(apps), Layers: []Layer{{Backup: "n", Data: []Object{put(data)}, Index: []Object{put(index)}}}}
		ok(t, a.save(t.Context(), m))
		read(t, a)
	})
}

// FuzzSealed decrypts arbitrary bytes in place of an encrypted object.
func FuzzSealed(f *testing.F) {
	text, err := NewKey()
	if err != nil {
		f.Fatal(err)
	}
	key, err := ReadKey(text)
	if err != nil {
		f.Fatal(err)
	}
	sealed, err := key.encrypt([]byte("plain"))
	if err != nil {
		f.Fatal(err)
	}
	f.Add(sealed)
	f.Add([]byte(agePrefix + "v1\n"))
	f.Fuzz(func(t *testing.T, b []byte) {
		s := &memoryStore{t: t}
		o := Object{hashOf(b), int64(len(b))}
		s.Store(path.Join(objects, o.Hash), b)
		plain, err := Open(s, key).get(t.Context(), o)
		if err == nil && string(plain) != "plain" && len(plain) > 0 {
			t.Fatalf("%q was never sealed", plain)
		}
	})
}
