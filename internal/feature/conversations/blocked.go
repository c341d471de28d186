package conversations

import (
	"context"

	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
)

// blockedSeqs is how many seqs take as much of a request as one blocked user.
const blockedSeqs = 4

// blockList has the users whom the owner of an inbox has blocked.
type blockList struct {
	room.Authors
	version uint64 // 0 = the user has never blocked anyone
}

// readBlocks brings the block list of v up to a version.
func (s *Service) readBlocks(ctx context.Context, v *inboxView, version uint64, linearizable bool) error {
	if version == v.blocks.version {
		return nil
	}
	records, page, err := s.cfg.Router.RecordsWithPage(ctx, v.id.App, ownerOf(v.id), room.RecordBlocks, "", linearizable)
	if err == nil { // another replica may have answered
		v.blocks = blockList{room.BlockedAuthors(records), min(version, page.GetSeen().GetBlocksVersion())}
	}
	return err
}

// current returns the list as a local replica of its inbox has it.
func (b blockList) current(r room.Reader, inbox room.ID) blockList {
	version := room.RecordsVersion(r, inbox, room.RecordBlocks)
	if version == b.version {
		return b
	}
	records := room.Records(r, replica.DecodeEvent, inbox, room.RecordBlocks, "", room.MaxBlocks)
	return blockList{room.BlockedAuthors(records), version}
}

// attachBlocks adds block lists to a request to a node, and returns the number of blocked users. An entry
// needs none if its user's previous entry has the same.
func (s *Service) attachBlocks(node string, batch []*item, entries []peerop.StoredEntry) (total int) {
	attached := map[string]uint64{} // versions by user
	for i, it := range batch {
		blocks := it.inbox.blocks
		needed := it.CatchUp == 0 && blocks.version != attached[it.User]
		if needed && s.mayLearnBlocks(node) {
			entries[i].Blocked, attached[it.User] = append(room.Authors{}, blocks.Authors...), blocks.version
			total += len(blocks.Authors)
		}
	}
	return total
}

// mayLearnBlocks is false for a node of another site that is limited.
func (s *Service) mayLearnBlocks(node string) bool {
	site, _ := s.cfg.Cluster.State().SiteOfNode(node)
	return !site.Limited || site.Name == s.cfg.Cluster.Region
}

// withoutBlockedPreview covers the entries that no replica has derived with the block list.
func (it *item) withoutBlockedPreview(c *room.Conversation) *room.Conversation {
	if c.Role != room.Invited && it.inbox.blocks.Has(c.Last.User) {
		c.Last = room.Glimpse{}
	}
	return c
}
