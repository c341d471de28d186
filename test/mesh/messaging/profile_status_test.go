package messaging_test

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/wire"
)

func TestProfileStatus(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		type fields = map[string]string
		w, _ := newRulesWorld(t, nil)
		w.SetProfileSetting("user_search=users")
		ann, bob := connect(w, "ann", 0), connect(w, "bob", 0)
		set := func(f fields, code string) {
			t.Helper()
			if _, err := admin.SetProfile.Call(t.Context(), ann, admin.SetProfileArgs{Update: admin.ProfileUpdate{Fields: f}}); wire.Code(err) != code {
				t.Errorf("%v: got %v, want the code %q", f, err, code)
			}
		}
		expect := func(want fields) {
			t.Helper()
			list, err := admin.Profiles.Call(t.Context(), bob, admin.ProfilesArgs{Users: []string{"ann"}})
			if err != nil || !maps.Equal(list.Profiles[0].Fields, want) {
				t.Errorf("got %+v, %v; want %v", list, err, want)
			}
		}
		lunch := fields{"team": "ops", "_status": strings.Repeat("饭", 100), "_status_emoji": "🍜", "_status_until": fmt.Sprint(time.Now().Add(time.Minute).UnixMilli())}
		set(lunch, "")
		set(fields{"_status": strings.Repeat("x", 101)}, wire.CodeTooLarge)
		set(fields{"_status_emoji": strings.Repeat("x", 65)}, wire.CodeTooLarge)
		set(fields{"_status": "a\nb"}, wire.CodeBadRequest)
		set(fields{"_status_until": "noon"}, wire.CodeBadRequest)
		expect(lunch)
		time.Sleep(2 * time.Minute)
		expect(fields{"team": "ops"})
		set(fields{"_status": "back"}, "")
		expect(fields{"team": "ops", "_status": "back"})
	})
}
