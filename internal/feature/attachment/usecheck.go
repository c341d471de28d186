package attachment

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/starling-im/starling/files"
	"github.com/starling-im/starling/wire"
)

// maxQuoteEvents limits the events that a download reads to learn whether quotes follow the deletion of
// their file. Beyond it the download waits for the review, which reads them once and records the result.
const maxQuoteEvents = 1000

var errUseUndecided = wire.Errorf(wire.CodeUnavailable,
	"the node is still checking whether a message refers to the file; retry later").After(5 * time.Second)

// A useCheck is the progress of the searches for one download. It is the value of downloadKey.
type useCheck struct {
	answered    bool // the room has returned a page
	found       bool // a message refers to the file
	quoteEvents int  // see maxQuoteEvents
}

func withUseCheck(ctx context.Context) (context.Context, *useCheck) {
	check := new(useCheck)
	return context.WithValue(ctx, downloadKey{}, check), check
}

// useCheckOf returns nil unless ctx is that of a download.
func useCheckOf(ctx context.Context) *useCheck {
	check, _ := ctx.Value(downloadKey{}).(*useCheck)
	return check
}

// checkReferenced returns nil if a record of a file allows its download, errUnreferenced if not, and
// errUseUndecided if the search has begun but not ended. If the room cannot be read at all, the latest
// review decides.
func (s *Service) checkReferenced(ctx context.Context, r files.Record) error {
	ctx, check := withUseCheck(ctx)
	_, err := s.referencedPart(ctx, r, true)
	switch {
	case err == nil:
		return nil
	case r.Deleted, errors.Is(err, errUnreferenced):
		return errUnreferenced
	case check.answered && !check.found:
		return errUseUndecided
	}
	return nil
}

// checkAnyUpload is checkReferenced that also accepts a later upload of the file in another store.
func (s *Service) checkAnyUpload(ctx context.Context, r files.Record) error {
	verdict := s.checkReferenced(ctx, r)
	if !errors.Is(verdict, errUnreferenced) {
		return verdict
	}
	for _, l := range s.locations(ctx, refOf(r).id(), r.File, true) {
		var other files.Record
		if json.Unmarshal(l.Record, &other) != nil || other.Since <= r.Since {
			continue
		}
		if err := s.checkReferenced(ctx, other); !errors.Is(err, errUnreferenced) {
			return err
		}
	}
	return verdict
}
