package spelling

import (
	"fmt"
	"strings"
	"testing"

	"github.com/starling-im/starling/wire"
)

func TestMisspelledRulesAreRefused(t *testing.T) {
	for setting, meant := range map[string]string{
		"historyVisibility=joined": "history_visibility", "history-visibility=x": "history_visibility",
		"history_visiblity=all": "history_visibility", "history=joined": "history_visibility",
		"visibility=Joined": "history_visibility", "keepMessages=5": "keep_messages", "keep=3600": "keep_s",
		"slowS=x": "slow_s", "solw_s=10": "slow_s", "Hold=case 7": "hold", "hodl=case 7": "hold",
		"receipt=off": "receipts", "need.read=member": "needs.read", "needsInvite=admin": "needs.invite",
		"needs_ban=admin": "needs.ban", "need.pin=admin": "needs.pin", "defaultNotify=all": "default_notify",
		"archivedForAll=true": "archived_for_all",
	} {
		name, value, _ := strings.Cut(setting, "=")
		err := CheckSetting(name, value)
		if wire.Code(err) != wire.CodeBadRequest || !strings.Contains(err.Error(), fmt.Sprintf("use %q", meant)) {
			t.Errorf("%s: got %v, want a refusal that names %s", setting, err, meant)
		}
		if err := CheckSetting(name, ""); err != nil {
			t.Errorf("%s cannot be removed: %v", name, err)
		}
	}
}

func TestOtherSettingsPass(t *testing.T) {
	for setting := range strings.FieldsSeq(`history_visibility=joined needs.read=member slow_s=1 default_notify=all
		archived_for_all=true hold=x title=joined topic=x host=ann sold=true old=1 held=x slots=4 shows=3 keys=2
		keep=forever receipt=r-17 recipes=soup archived=true visibility=public needs_review=admin feeds.read=yes _=x`) {
		name, value, _ := strings.Cut(setting, "=")
		if err := CheckSetting(name, value); err != nil {
			t.Errorf("%s: %v", setting, err)
		}
	}
}
