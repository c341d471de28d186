package knowledge

import (
	"context"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/feature/knowledge/record"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// restore handles admin.RestoreKnowledge. It writes the record.KindBase last, so that a repeated
// restore can tell what it has left unfinished from a knowledge base of the app's own.
func (s *Service) restore(
	ctx context.Context, _ relay.Peer, a admin.RestoreKnowledgeArgs,
) (item admin.RestoredItem, err error) {
	if err := checkRestore(a); err != nil {
		return item, err
	}
	docs := a.Batch.Documents
	fillPieces(docs)
	c, err := s.writable(ctx, a.App)
	if err != nil {
		return item, err
	}
	creation := &wire.History{AfterSeq: a.Archived.Seq - 1, Limit: 1, Linearizable: true}
	page, err := s.cfg.Router.Read(ctx, roomOf(a.App), creation, pageBytes)
	if err != nil {
		return item, wire.AsError(err)
	}
	c.mu.RLock()
	item = c.state.planRestore(a, len(page.Events) > 0 && page.Events[0].MsgId == a.Archived.MsgID)
	records, _, err := c.state.planAdd(a.App, a.Base, docs)
	c.mu.RUnlock()
	switch {
	case item.Status != admin.ItemMerged:
		return item, nil
	case err != nil || a.Mode == admin.RestorePlan:
		return item, err
	case len(docs) > 0:
		return item, s.write(ctx, c, records[1:]...) // the first is of record.KindBase
	}
	err = s.write(ctx, c, record.Record{Kind: record.KindBase, Base: a.Base, Restored: a.Archived.Version})
	s.collect(ctx, c)
	s.startEmbedding(c)
	return item, err
}

func checkRestore(a admin.RestoreKnowledgeArgs) error {
	if a.Mode != admin.RestorePlan && a.Mode != admin.RestoreApply {
		return wire.Errorf(wire.CodeBadRequest,
			"invalid mode %.40q: must be %s or %s", a.Mode, admin.RestorePlan, admin.RestoreApply)
	}
	if a.Archived.Seq == 0 || a.Archived.Version == "" {
		return wire.Errorf(wire.CodeBadRequest, "the backup's knowledge base needs a seq and a version")
	}
	if err := checkBaseName(a.Base); err != nil || len(a.Batch.Documents) == 0 {
		return err
	}
	return checkDocuments(a.Batch.Documents)
}

// planRestore decides about a knowledge base of a backup. had means that the room's own history has its
// creation, which also reveals a removal by a release that wrote no record.KindRemoved.
func (st *state) planRestore(a admin.RestoreKnowledgeArgs, had bool) admin.RestoredItem {
	item := admin.RestoredItem{Kind: "knowledge base", Name: a.Base, Status: admin.ItemMerged}
	b, removal := st.bases[a.Base], st.removals[hashOf(a.Base)]
	switch {
	case b != nil && b.restored == a.Archived.Version:
		return admin.RestoredItem{}
	case b != nil && b.records > 0:
		item.Status = admin.ItemDiffers
	case had, removal != nil && removal.removedMs >= a.Archived.TimeMs:
		item.Status, item.Detail = admin.ItemNote, "left out, because the cluster has removed it"
	}
	return item
}
