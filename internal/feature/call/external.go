package call

import (
	"context"
	"crypto/hmac"
	"crypto/sha1"
	"encoding/base64"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// secretName is the value in the app store that has the external server's secret.
	secretName = "calls/turn-secret"
	// externalLife is how long its credentials last. They cannot be revoked.
	externalLife            = 12 * time.Hour
	maxURLs, maxSecretBytes = 4, 1024
)

var urlPattern = regexp.MustCompile(`^turns?:([\w.-]{1,253}|\[[0-9a-fA-F:]{2,39}\])(:\d{1,5})?(\?transport=(udp|tcp))?$`)

// SetTURN checks the URLs of an app's external TURN server, and stores its secret unless that is nil.
func (s *Service) SetTURN(ctx context.Context, app, urls string, secret *string) error {
	list := strings.Split(urls, ",")
	switch {
	case urls != "" && (len(list) > maxURLs || slices.ContainsFunc(list, func(url string) bool { return !urlPattern.MatchString(url) })):
		return wire.Errorf(wire.CodeBadRequest, "invalid turn_urls: must be at most %d URLs like turn:HOST:3478?transport=udp, separated by commas", maxURLs)
	case secret == nil:
		return nil
	case len(*secret) > maxSecretBytes:
		return wire.TooLarge("turn_secret", uint64(len(*secret)), maxSecretBytes)
	case *secret == "":
		return s.cfg.Store.Delete(ctx, app, secretName)
	}
	_, err := s.cfg.Store.Put(ctx, app, secretName, []byte(*secret))
	return err
}

// externalRelays returns credentials of the app's TURN server for both users, or nil if this node
// must relay. A site always does, because its uplink may fail. The format is that of
// draft-uberti-behave-turn-rest.
func (s *Service) externalRelays(id room.ID) (relays []admin.CallRelay) {
	app, _ := s.cfg.Cluster.State().App(id.App)
	if app.TURNURLs == "" || s.cfg.Cluster.AtSite() {
		return nil
	}
	secret, _, err := s.cfg.Store.Get(id.App, secretName)
	if err != nil {
		s.cfg.Log.Warn("cannot read the secret of the app's TURN server; this node relays the call instead", "app", id.App, "err", err)
		return nil
	}
	for _, user := range room.Parties(id.Room) { // a stable name lets the server limit each user
		username := fmt.Sprint(s.cfg.Cluster.Now().Add(externalLife).Unix(), ":", hashOf(id.App+"/"+user))
		mac := hmac.New(sha1.New, secret)
		mac.Write([]byte(username))
		relays = append(relays, admin.CallRelay{URLs: strings.Split(app.TURNURLs, ","), Username: username, Credential: base64.StdEncoding.EncodeToString(mac.Sum(nil))})
	}
	return relays
}
