package accessend

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const root = "../../../../"

// notACredential marks stored data that gives no access, or that belongs to the app and not to a user.
const notACredential Kind = "none"

// columns classifies each collection of a user's records, and each document of an app.
var columns = map[string]Kind{
	"RecordInvitation": Invitations,

	"RecordSignIns": Invitations, "RecordDevices": PushDevices, "RecordE2EEDevices": EncryptionDevices, "RecordKeyPackages": EncryptionDevices,
	"RecordAccount": Sessions, "RecordSubjects": Sessions, "incoming webhooks": Webhooks, "administrators": AdminRole,
	"RecordEmail": EmailAddress, "email settings": EmailAddress,
	"RecordRecovery": RecoveryCodes, "RecordMailedCodes": Invitations,

	"RecordProfile": notACredential, "RecordBlocks": notACredential, "RecordNotifications": notACredential, "RecordHome": notACredential,
	"RecordRegion": notACredential, "RecordSaved": notACredential, "RecordE2EEBackup": notACredential,
	"bots": notACredential, "functions": notACredential, "push settings": notACredential, "single sign-on settings": notACredential,
	"RecordNameLocks": notACredential,

	"external users":   notACredential, // a limit, which must outlast any ending but an erasure
	"web certificates": notACredential,
}

func TestEveryStoredCredentialHasAColumn(t *testing.T) {
	declaration := regexp.MustCompile(`(?m)^\s*(Record\w+)\s*= "|appstore\.DocumentConfig\[.*\{\s*Name: .*Title: "([^"]+)"`)
	found := 0
	for _, folder := range []string{"room", "internal/feature", "internal/ops", "internal/core", "internal/gateway"} {
		err := filepath.WalkDir(root+folder, func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
				return err
			}
			source, err := os.ReadFile(path)
			for _, match := range declaration.FindAllStringSubmatch(string(source), -1) {
				found++
				if kind := columns[match[1]+match[2]]; kind != notACredential && !slices.Contains(Kinds[:], kind) {
					t.Errorf("%s stores %s%s: give it a column of the table, or mark it as no credential", path, match[1], match[2])
				}
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if found != len(columns) {
		t.Errorf("the source declares %d stores, and %d are classified", found, len(columns))
	}
}

func TestTableIsCompleteAndInTheManual(t *testing.T) {
	for _, way := range Ways {
		for _, kind := range Kinds {
			if way.Effect(kind) == "" {
				t.Errorf("the table does not say what %s does to %s", way, kind)
			}
		}
	}
	guide, err := os.ReadFile(root + "docs/guide/revocation.md")
	if err != nil || !strings.Contains(string(guide), Markdown()) {
		t.Errorf("the guide lacks this table (%v):\n%s", err, Markdown())
	}
}
