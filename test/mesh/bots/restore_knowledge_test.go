package bots_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// knowledgeRestore is a node whose backup has the knowledge bases help, both and gone.
type knowledgeRestore struct {
	simcluster.KnowledgeAt
	archive  *backup.Archive
	manifest *backup.Manifest
}

func withKnowledgeBackup(t *testing.T, test func(*testing.T, knowledgeRestore)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra")
		w.StartAll()
		defer w.StopAll()
		k := knowledgeRestore{KnowledgeAt: simcluster.KnowledgeAt{World: w, Node: "fra-1"}}
		k.archive = backup.Open(blob.Folder(t.TempDir()), nil)
		k.AddTexts("a", "first", "long", strings.Repeat("许多字。", 9000)+"\n\nfinale", "withdrawn", "obsolete")
		k.add("both", "archived")
		k.add("gone", "archived")
		w.MustBackUp(k.archive) // this layer keeps the texts that are deleted next
		k.AddTexts("a", "second")
		k.remove("help", "withdrawn")
		k.manifest = w.MustBackUp(k.archive)
		test(t, k)
	})
}

func (k knowledgeRestore) add(base, text string) {
	batch := admin.KnowledgeBatch{Documents: []admin.KnowledgeDocument{{Source: "a", Text: text}}}
	_, err := admin.AddKnowledge.Call(k.T.Context(), k, admin.AddKnowledgeArgs{App: "demo", Base: base, Batch: batch})
	ok(k.T, err)
}

func (k knowledgeRestore) remove(base string, sources ...string) {
	args := admin.RemoveKnowledgeArgs{App: "demo", Base: base, Sources: sources, All: len(sources) == 0}
	_, err := admin.RemoveKnowledge.Call(k.T.Context(), k, args)
	ok(k.T, err)
}

// expect restores, and checks the report and then the app's knowledge bases, with their documents and bytes.
func (k knowledgeRestore) expect(o backup.RestoreOptions, report, bases string) {
	k.T.Helper()
	var items []string
	for item := range strings.SplitSeq(k.MustRestore(k.archive, k.manifest, o), "; ") {
		if status, name, found := strings.Cut(item, " knowledge base "); found {
			items = append(items, status+" "+name)
		}
	}
	got, err := admin.KnowledgeBases.Call(k.T.Context(), k, admin.AppArgs{App: "demo"})
	ok(k.T, err)
	if strings.Join(items, ", ") != report || fmt.Sprint(got) != bases {
		k.T.Errorf("the restore reports %q and leaves %v, want %q and %s", items, got, report, bases)
	}
}

func TestRestoreAddsKnowledgeBasesThatAppLacks(t *testing.T) {
	withKnowledgeBackup(t, func(t *testing.T, k knowledgeRestore) {
		k.Replace()
		time.Sleep(15 * time.Second)
		k.add("both", "newer")
		k.add("gone", "newer")
		k.remove("gone")
		const report, restored = "differs both, note gone, merged help", "[{both 1 5} {help 2 108014}]"
		k.expect(backup.RestoreOptions{DryRun: true}, report, "[{both 1 5}]")

		interrupted := &interruptedKnowledge{Operated: simcluster.Operated{TestNode: k.First()}}
		if _, err := k.archive.Restore(t.Context(), interrupted, k.manifest, backup.RestoreOptions{}); err == nil {
			t.Error("the interrupted restore has succeeded")
		}
		k.expect(backup.RestoreOptions{}, report, restored)
		k.ExpectHits("second", "a", "")
		k.ExpectHits("finale first obsolete", "long", "")
		k.expect(backup.RestoreOptions{}, "differs both, note gone", restored)

		k.remove("help")
		k.expect(backup.RestoreOptions{MergeSettings: true}, "differs both, note gone, note help", "[{both 1 5}]")
	})
}

func TestRestoreNamesKnowledgeBasesRemovedSince(t *testing.T) {
	withKnowledgeBackup(t, func(_ *testing.T, k knowledgeRestore) {
		k.remove("gone")
		k.remove("help", "long")
		k.add("both", "newer")
		k.expect(backup.RestoreOptions{}, "note gone", "[{both 1 5} {help 1 6}]")
	})
}

// Only a node that lacks the operation lets a restore go on without the knowledge bases, and the report says so.
func TestRestoreSaysWhyKnowledgeBasesAreLeftOut(t *testing.T) {
	withKnowledgeBackup(t, func(t *testing.T, k knowledgeRestore) {
		restore := func(notFound string) (string, error) {
			node := refusingKnowledge{simcluster.Operated{TestNode: k.First()}, notFound}
			done, err := k.archive.Restore(t.Context(), node, k.manifest, backup.RestoreOptions{})
			return fmt.Sprint(done.Settings), err
		}
		report, err := restore(`unknown query "restore.knowledge"`)
		if err != nil || !strings.Contains(report, "upgrade it") {
			t.Errorf("an earlier release: got %s, %v", report, err)
		}
		const deleted = `app "demo" not found`
		if _, err := restore(deleted); err == nil || !strings.Contains(err.Error(), deleted) {
			t.Errorf("a deleted app: got %v", err)
		}
	})
}

// refusingKnowledge answers each attempt to restore a knowledge base with not_found.
type refusingKnowledge struct {
	simcluster.Operated
	message string
}

func (r refusingKnowledge) Query(ctx context.Context, what string, args ...string) ([]byte, error) {
	if what == admin.RestoreKnowledge.Name {
		return nil, wire.Errorf(wire.CodeNotFound, "%s", r.message)
	}
	return r.Operated.Query(ctx, what, args...)
}

// interruptedKnowledge fails after the first two batches of documents.
type interruptedKnowledge struct {
	simcluster.Operated
	batches int
}

func (i *interruptedKnowledge) Query(ctx context.Context, what string, args ...string) ([]byte, error) {
	if what == "restore.knowledge" && args[2] == admin.RestoreApply {
		i.batches++
	}
	if i.batches > 2 {
		return nil, wire.Errorf(wire.CodeInternal, "interrupted")
	}
	return i.Operated.Query(ctx, what, args...)
}
