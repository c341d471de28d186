package knowledgecmd

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/internal/feature/knowledge/doctext"
	"github.com/starling-im/starling/wire"
)

// batchBytes limits the names and texts of one call, so that they fit in a frame even if JSON escapes every byte.
const batchBytes = wire.BulkFrame / 7

func (a *app) addCommand() *cobra.Command {
	return &cobra.Command{
		Use: "add APP KB FILE...", Short: "Add or replace documents",
		Long: `Add Markdown, text, HTML, PDF and DOCX files to a knowledge base, and create it if necessary.
A folder adds the documents in it and below it, except hidden ones.

A document's source is its file name as given. Adding the same name again replaces the document.
If a file cannot be read, the command names it, adds the others, and exits with status 1.

If the app has an embedding model, the command waits until the new text is embedded.`,
		Example: "  edge-node knowledge add demo help faq.md manual.pdf\n  edge-node knowledge add demo help docs/",
		Args:    atLeast("APP", "KB", "FILE"),
		RunE: a.connected(func(ctx context.Context, c *client.Client, args []string) error {
			if _, err := call(ctx, c, admin.KnowledgeBases, admin.AppArgs{App: args[0]}); err != nil {
				return err // before the files are read
			}
			u := &upload{app: a, caller: c, args: admin.AddKnowledgeArgs{App: args[0], Base: args[1]}, seen: map[string]bool{}}
			return u.run(ctx, args[2:])
		}),
	}
}

// upload sends files in batches.
type upload struct {
	*app
	caller admin.Caller
	args   admin.AddKnowledgeArgs // with the next batch
	bytes  int                    // of the next batch
	seen   map[string]bool
	result addResult
}

type addResult struct {
	admin.KnowledgeAdded
	Failed int `json:"failed"`
	// Skipped counts the files in folders that are not documents.
	Skipped int `json:"skipped"`
}

func (u *upload) run(ctx context.Context, paths []string) (err error) {
	for i := 0; i < len(paths) && err == nil; i++ {
		if info, statErr := os.Stat(paths[i]); statErr != nil || !info.IsDir() {
			err = u.addFile(ctx, paths[i])
			continue
		}
		var found int
		if found, err = u.addFolder(ctx, paths[i]); found == 0 && err == nil {
			u.fail(fmt.Errorf("%s: the folder has no Markdown, text, HTML, PDF or DOCX files", paths[i]))
		}
	}
	if err == nil {
		err = u.flush(ctx)
	}
	r := u.result
	stored := r.Added + r.Replaced + r.Unchanged
	if err != nil && stored > 0 {
		return fmt.Errorf("stopped after %s: %w", cli.Plural(stored, "document"), err)
	} else if err != nil {
		return err
	}
	if r.Skipped > 0 {
		u.Warn(fmt.Sprintf("skipped %s without a document's extension, such as .md or .pdf; name a file to add it anyway", cli.Plural(r.Skipped, "file")))
	}
	if stored > 0 {
		if _, err := u.awaitEmbeddings(ctx, u.caller, u.args.App); err != nil {
			u.Warn(err.Error())
		}
	}
	if u.JSON {
		err = u.PrintJSON(r)
	} else {
		_, err = fmt.Fprintf(u.Stdout, "%s: %d added, %d replaced, %d unchanged\n", cli.Printable(u.args.Base), r.Added, r.Replaced, r.Unchanged)
	}
	if r.Failed > 0 {
		return fmt.Errorf("could not read %s", cli.Plural(r.Failed, "file"))
	}
	return err
}

func (u *upload) fail(err error) {
	u.result.Failed++
	fmt.Fprintln(u.Stderr, "not added:", cli.Printable(err.Error()))
}

// addFolder returns how many documents and unreadable folders it found. It follows links to files, but not to folders.
func (u *upload) addFolder(ctx context.Context, dir string) (found int, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		u.fail(err)
		return 1, nil
	}
	for i := 0; i < len(entries) && err == nil; i++ {
		name := entries[i].Name()
		path := strings.TrimRight(filepath.ToSlash(dir), "/") + "/" + name // not cleaned, so that it starts as given
		switch info, statErr := os.Stat(path); {
		case strings.HasPrefix(name, "."), strings.HasPrefix(name, "~$"): // the latter is Word's lock file
		case entries[i].IsDir():
			var below int
			below, err = u.addFolder(ctx, path)
			found += below
		case doctext.IsDocument(name) && (statErr != nil || info.Mode().IsRegular()):
			found, err = found+1, u.addFile(ctx, path)
		default:
			u.result.Skipped++
		}
	}
	return found, err
}

// addFile reports a file that cannot be read, and returns only errors that end the command.
func (u *upload) addFile(ctx context.Context, path string) error {
	if u.seen[path] || ctx.Err() != nil {
		return ctx.Err()
	}
	u.seen[path] = true
	text, err := readDocument(path)
	if err != nil {
		u.fail(err)
		return nil
	}
	if u.bytes+len(path)+len(text) > batchBytes || len(u.args.Batch.Documents) == admin.MaxKnowledgeBatch {
		if err := u.flush(ctx); err != nil {
			return err
		}
	}
	if len(text) <= batchBytes {
		u.args.Batch.Documents = append(u.args.Batch.Documents, admin.KnowledgeDocument{Source: path, Text: text})
		u.bytes += len(path) + len(text)
		return nil
	}
	piece := admin.KnowledgePiece{Upload: rand.Text(), Size: len(text), SHA256: fmt.Sprintf("%x", sha256.Sum256([]byte(text)))}
	for piece.Offset < len(text) {
		end := min(len(text), piece.Offset+batchBytes)
		for end < len(text) && !utf8.RuneStart(text[end]) {
			end--
		}
		u.args.Batch.Documents = []admin.KnowledgeDocument{{Source: path, Text: text[piece.Offset:end], Piece: &piece}}
		if err := u.flush(ctx); err != nil {
			return fmt.Errorf("%s: %w", cli.Printable(path), err)
		}
		piece.Offset = end
	}
	return nil
}

func readDocument(path string) (string, error) {
	if err := admin.CheckKnowledgeSource(path); err != nil {
		return "", err
	}
	text, err := doctext.Read(path)
	if len(text) > admin.MaxKnowledgeText {
		return "", fmt.Errorf("%s has %d bytes of text, but the limit is %d MiB: split the document", path, len(text), admin.MaxKnowledgeText>>20)
	}
	return text, err
}

func (u *upload) flush(ctx context.Context) error {
	if len(u.args.Batch.Documents) == 0 {
		return nil
	}
	r, err := call(ctx, u.caller, admin.AddKnowledge, u.args)
	u.result.Added, u.result.Replaced, u.result.Unchanged = u.result.Added+r.Added, u.result.Replaced+r.Replaced, u.result.Unchanged+r.Unchanged
	u.args.Batch.Documents, u.bytes = nil, 0
	return err
}
