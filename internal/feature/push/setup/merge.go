package setup

import (
	"bytes"
	"reflect"

	"github.com/starling-im/starling/api/admin"
)

// merge adds the providers of a backup. A backup replaces the settings that a team's first visit has
// generated, because its devices and subscriptions work only with its own keys.
func (s *Service) merge(app string, d *document, archived document) (items []admin.RestoredItem) {
	item := func(name, status, detail string) {
		items = append(items, admin.RestoredItem{Kind: "push", Name: name, Status: status, Detail: detail})
	}
	sameKeys := bytes.Equal(d.DeviceKey, archived.DeviceKey)
	switch {
	case d.Format == 0:
		*d = archived
		item("settings", admin.ItemMerged, "")
		return items
	case !sameKeys && s.isGenerated(app, *d):
		*d = archived
		item("settings", admin.ItemMerged, "they replace the generated keys; browsers that subscribed in this cluster must open the chat again")
		return items
	case !sameKeys:
		item("devices", admin.ItemFailed, "the cluster has its own key for them, so they must register again")
	}
	if d.VAPIDKey == nil {
		d.VAPIDKey = archived.VAPIDKey
	} else if archived.VAPIDKey != nil && !bytes.Equal(d.VAPIDKey, archived.VAPIDKey) {
		item("Web Push key", admin.ItemDiffers, "")
	}
	mergeField(&d.WebPush, archived.WebPush, "webpush", item)
	mergeField(&d.APNs, archived.APNs, "apns", item)
	mergeField(&d.FCM, archived.FCM, "fcm", item)
	mergeField(&d.Privacy, archived.Privacy, "privacy", item)
	if archived.SharedDevices && !d.SharedDevices { // a merge must not widen who is notified
		item("sharing", admin.ItemDiffers, "")
	}
	return items
}

// isGenerated reports whether d has only what setUpForTeam stores.
func (s *Service) isGenerated(name string, d document) bool {
	app, _ := s.cfg.Cluster.State().App(name)
	onlyWebPush := d.WebPush != nil && d.APNs == nil && d.FCM == nil
	if !onlyWebPush || app.TeamDomain == "" || d.Privacy != "" || d.SharedDevices {
		return false
	}
	return d.WebPush.Subject == "https://"+app.TeamDomain || d.WebPush.Subject == fallbackSubject
}

func mergeField[T comparable](own *T, archived T, name string, report func(name, status, detail string)) {
	var unset T
	switch {
	case archived == unset || reflect.DeepEqual(*own, archived):
	case *own == unset:
		*own = archived
		report(name, admin.ItemMerged, "")
	default:
		report(name, admin.ItemDiffers, "")
	}
}
