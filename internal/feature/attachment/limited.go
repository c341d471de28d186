package attachment

import (
	"context"
	"encoding/json"
	"net/http"
	"path"
	"strings"

	"github.com/starling-im/starling/files"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

var errOtherRoom = wire.Errorf(wire.CodeForbidden, "a limited site's nodes are trusted only with the files of the rooms that it may read")

// checkReader refuses a room to a region that is a limited site and may not read it.
func (s *Service) checkReader(ctx context.Context, region string, id room.ID) error {
	if site, _ := s.cfg.Cluster.State().Site(region); !site.Limited || region == s.cfg.Cluster.Region {
		return nil
	}
	access, err := s.cfg.SiteAccess(ctx, region, id, 0)
	if err == nil && !access.Readable {
		err = errOtherRoom
	}
	return err
}

// checkSenderReads is checkReader for the site that has sent a request.
func (s *Service) checkSenderReads(ctx context.Context, id room.ID) error {
	site, _ := ctx.Value(siteKey{}).(string)
	return s.checkReader(ctx, site, id)
}

func (s *Service) fromLimitedSite(ctx context.Context) bool {
	name, _ := ctx.Value(siteKey{}).(string)
	site, _ := s.cfg.Cluster.State().Site(name)
	return site.Limited
}

// checkObject refuses a limited site an object, unless it is the record or a part of a file in a room
// that the site may read. The request for a part names the room and the file.
func (s *Service) checkObject(r *http.Request, app string) error {
	ctx, name, query := r.Context(), r.PathValue("name"), r.URL.Query()
	if !s.fromLimitedSite(ctx) {
		return nil
	}
	id := room.ID{App: app, Room: query.Get("room")}
	if query.Has(piecesParam) {
		if err := s.checkSenderReads(ctx, id); err != nil {
			return err
		}
		for _, st := range s.stores {
			if record, err := st.files.Record(ctx, st.node, id, query.Get("file")); err == nil && strings.HasSuffix(path.Dir(name), "/"+record.Folder) {
				return nil
			}
		}
		return errOtherRoom
	}
	data, err := servedStore{s.local.objects, s}.Get(ctx, name)
	if err != nil {
		return err
	}
	var record files.Record
	isRecord := strings.HasPrefix(name, s.files.AppFolders(app, s.appID(app))[0]+"/")
	if data, err = s.cfg.Keys.DecryptData(app, name, data); !isRecord || err != nil || json.Unmarshal(data, &record) != nil {
		return errOtherRoom
	}
	return s.checkSenderReads(ctx, refOf(record).id())
}

// sharesURLKeys reports whether a node accepts the URLs that this one signs.
func (s *Service) sharesURLKeys(node string) bool {
	state := s.cfg.Cluster.State()
	here, _ := state.Site(s.cfg.Cluster.Region)
	there, _ := state.SiteOfNode(node)
	return here.Name == there.Name || !here.Limited && !there.Limited
}
