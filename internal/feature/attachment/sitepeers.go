package attachment

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"net"
	"net/http"
	"path"
	"slices"
	"strings"

	"github.com/starling-im/starling/files"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// siteConn is a connection from a node of another site. The contexts of its requests have the
// site's name under siteKey.
type siteConn struct {
	net.Conn
	site string
}

type siteKey struct{}

// withSite is http.Server.ConnContext.
func withSite(ctx context.Context, conn net.Conn) context.Context {
	if c, ok := conn.(*notifyingConn).Conn.(siteConn); ok {
		return context.WithValue(ctx, siteKey{}, c.site)
	}
	return ctx
}

var errOtherApp = wire.Errorf(wire.CodeForbidden, "a site's nodes are trusted only with the files of its apps")

// siteApps returns the apps of the site that has sent a request, or false for any other sender.
func (s *Service) siteApps(ctx context.Context) (apps []string, confined bool) {
	name, confined := ctx.Value(siteKey{}).(string)
	if !confined {
		return nil, false
	}
	if site, _ := s.cfg.Cluster.State().Site(name); site.Removed == 0 {
		apps = site.Apps
	}
	return apps, true
}

// checkSender refuses a site's request for an app that is not its own.
func (s *Service) checkSender(ctx context.Context, app string) error {
	if apps, confined := s.siteApps(ctx); confined && !slices.Contains(apps, app) {
		return errOtherApp
	}
	return nil
}

// confineSites gives the nodes of other sites their own, checked routes. All other nodes reach trusted.
func (s *Service) confineSites(trusted http.Handler) http.Handler {
	mux := http.NewServeMux()
	refuse := func(w http.ResponseWriter, _ *http.Request) { s.files.Refuse(w, errOtherApp) }
	mux.HandleFunc("/", refuse)
	mux.Handle(files.Path, trusted) // a signed URL has the same authority on the public port
	mux.HandleFunc("GET "+objectsPath+"{name...}", func(w http.ResponseWriter, r *http.Request) {
		apps, _ := s.siteApps(r.Context())
		i := slices.IndexFunc(apps, func(app string) bool { return s.ownsObject(app, r.PathValue("name")) })
		if i < 0 {
			refuse(w, r)
		} else if err := s.checkObject(r, apps[i]); errors.Is(err, fs.ErrNotExist) {
			http.NotFound(w, r)
		} else if err != nil {
			s.files.Refuse(w, err)
		} else {
			trusted.ServeHTTP(w, r)
		}
	})
	handleCall(mux, fetchPath, ofOwnApp(s, s.fetch))
	handleCall(mux, verifyPath, ofOwnApp(s, s.verifyNow))
	handleCall(mux, noticePath, ofOwnApp(s, s.takeNotice))
	handleCall(mux, waitingPath, ofOwnApp(s, s.answerWaiting))
	handleCall(mux, sendingPath, ofOwnApp(s, s.sending.await))
	handleCall(mux, digestPath, s.answerDigest) // it checks the group
	handleCall(mux, surveyPath, func(ctx context.Context, questions []question) (surveyAnswer, error) {
		if slices.ContainsFunc(questions, func(q question) bool { return s.checkSender(ctx, q.App) != nil }) {
			return surveyAnswer{}, errOtherApp
		}
		answer, err := s.answerSurvey(ctx, questions)
		for i, q := range questions {
			if s.checkSenderReads(ctx, q.id()) != nil {
				answer.Holdings[i] = holding{Unknown: true}
			}
		}
		return answer, err
	})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := s.checkNames(); err != nil {
			s.files.Refuse(w, err)
		} else if _, confined := s.siteApps(r.Context()); confined {
			mux.ServeHTTP(w, r)
		} else {
			trusted.ServeHTTP(w, r)
		}
	})
}

func (r fileRef) app() string { return r.App }

func ofOwnApp[A interface{ app() string }, R any](s *Service, handle func(context.Context, A) (R, error)) func(context.Context, A) (R, error) {
	return func(ctx context.Context, args A) (none R, _ error) {
		if err := s.checkSender(ctx, args.app()); err != nil {
			return none, err
		}
		if ref, ok := any(args).(interface{ id() room.ID }); ok {
			if err := s.checkSenderReads(ctx, ref.id()); err != nil {
				return none, err
			}
		}
		return handle(ctx, args)
	}
}

// ownsObject reports whether an object is in one of an app's folders.
func (s *Service) ownsObject(app, name string) bool {
	return name == path.Clean(name) && !strings.Contains(name, `\`) &&
		slices.ContainsFunc(s.files.AppFolders(app, s.appID(app)), func(folder string) bool { return strings.HasPrefix(name, folder+"/") })
}

// answersFor reports whether a node's locations describe the requested file. This node signs URLs
// for the record, so it must not be another app's.
func answersFor(a peerop.LocateFileArgs, found []peerop.FileLocation) bool {
	return !slices.ContainsFunc(found, func(l peerop.FileLocation) bool {
		var r files.Record
		return l.Record != nil && (json.Unmarshal(l.Record, &r) != nil || refOf(r) != fileRef{a.App, a.Room, a.FileID})
	})
}

// withoutCredentials cleans the headers of a proxied upload. Its URL is the only credential that it
// needs, and the node that stores the file may be a site's.
func withoutCredentials(h http.Header) {
	for _, name := range []string{"Authorization", "Cookie", "Set-Cookie"} {
		h.Del(name)
	}
}
