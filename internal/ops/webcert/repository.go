package webcert

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/atomicfile"
	"github.com/starling-im/starling/internal/core/appstore"
)

// updateTimeout limits one change of the cluster's document.
const updateTimeout = time.Minute

// errUnchanged ends an update that has nothing to write.
var errUnchanged = errors.New("nothing to change")

// A repository holds a document.
type repository interface {
	// get returns this node's copy, which the caller must not change.
	get() document
	// refresh brings that copy up to date.
	refresh(ctx context.Context) error
	// update changes the newest document atomically, unless change fails. It may call change repeatedly.
	update(ctx context.Context, change func(*document) error) error
}

// clusterRepository holds the document that the nodes share.
type clusterRepository struct {
	store    *appstore.Store
	document *appstore.Document[document, document]
	updating sync.Mutex // avoids conflicts within this node
}

func newClusterRepository(store *appstore.Store, onChange func()) *clusterRepository {
	return &clusterRepository{store: store, document: appstore.NewDocument(store, appstore.DocumentConfig[document, document]{
		Name: appstore.WebCertificates, Title: "web certificates", Decode: decodeDocument, MaxConflictDelay: 2 * time.Second,
		View:     func(_ string, d document) document { return d },
		OnChange: func(string, document, document) { onChange() },
	})}
}

func (r *clusterRepository) get() document {
	d, _ := r.document.Get(directory.SystemApp)
	return d
}

func (r *clusterRepository) refresh(ctx context.Context) error {
	return r.store.Sync(ctx, directory.SystemApp)
}

func (r *clusterRepository) update(ctx context.Context, change func(*document) error) error {
	r.updating.Lock()
	defer r.updating.Unlock()
	ctx, cancel := context.WithTimeout(ctx, updateTimeout)
	defer cancel()
	err := r.document.Update(ctx, directory.SystemApp, func(d *document) error {
		*d = d.editable()
		return change(d)
	})
	if err == nil && r.get().Format == 0 {
		return r.document.AwaitUpdate(ctx, directory.SystemApp)
	}
	return err
}

// folderRepository holds a node's own document. Only its Files are on the disk,
// in the layout that releases up to 0.5.0 used on all nodes.
type folderRepository struct {
	dir      string
	onChange func()

	mu      sync.Mutex
	current document
}

func (r *folderRepository) load() error {
	r.current = document{}.editable()
	tree := os.DirFS(r.dir)
	for _, pattern := range []string{accountsFolder + "/*/users/*/*", "certificates/*/*/*"} {
		files, _ := fs.Glob(tree, pattern) // the patterns are valid
		for _, file := range files {
			content, err := fs.ReadFile(tree, file)
			if err != nil {
				return err
			}
			r.current.Files[file] = string(content)
		}
	}
	return nil
}

func (r *folderRepository) get() document {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.current
}

func (r *folderRepository) refresh(context.Context) error { return nil }

func (r *folderRepository) update(_ context.Context, change func(*document) error) error {
	err := r.save(change)
	if err == nil {
		r.onChange()
	}
	return err
}

func (r *folderRepository) save(change func(*document) error) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	next := r.current.editable()
	err := change(&next)
	if err != nil {
		return err
	}
	for file, content := range next.Files {
		if name := filepath.Join(r.dir, file); content != r.current.Files[file] {
			err = errors.Join(err, os.MkdirAll(filepath.Dir(name), 0o700), atomicfile.WriteSync(name, []byte(content)))
		}
	}
	for file := range r.current.Files {
		if _, kept := next.Files[file]; !kept {
			err = errors.Join(err, os.RemoveAll(filepath.Join(r.dir, file)))
		}
	}
	if err == nil {
		r.current = next
	}
	return err
}
