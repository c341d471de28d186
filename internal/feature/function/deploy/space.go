package deploy

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/starling-im/starling/internal/core/appstore"
	"github.com/starling-im/starling/wire"
)

const (
	// codePrefix starts the names of code values in the app store.
	codePrefix = "functions/"
	// maxCodeValues and maxCodeBytes limit the compressed code of an app, so that its
	// bots and filters keep some of the store.
	maxCodeValues = 80
	maxCodeBytes  = 48 << 20
)

// codeName returns the name under which a change that starts from d stores new code.
//
// The name includes the generation, and the change commits only if that is still current.
// So once the generation has passed, a value without a reference can never get one, and any
// node may delete it, even while other deployments are in progress.
func (d *document) codeName(hash string) string {
	return fmt.Sprintf("%s%.32s.%d", codePrefix, hash, d.Generation)
}

// garbage returns the names of the code values that neither d nor a later document refers to.
func (d *document) garbage(values []appstore.Info) (names []string) {
	used := d.codeValues(false)
	for _, v := range values {
		_, suffix, _ := strings.Cut(v.Name, ".")
		generation, err := strconv.ParseUint(suffix, 10, 64)
		if err == nil && strings.HasPrefix(v.Name, codePrefix) && generation < d.Generation && !used[v.Name] {
			names = append(names, v.Name)
		}
	}
	return names
}

// codeValues returns the names of the values that the versions refer to.
func (d *document) codeValues(activeOnly bool) map[string]bool {
	names := map[string]bool{}
	for _, f := range d.Functions {
		for _, v := range f.Versions {
			if !activeOnly || v.Number == f.Active {
				names[v.Code.Value] = true
			}
		}
	}
	return names
}

// valueOf returns the name of the value that holds the code with a hash, or "".
func (d *document) valueOf(hash string) string {
	for _, f := range d.Functions {
		if i := slices.IndexFunc(f.Versions, func(v version) bool { return v.Code.Hash == hash }); i >= 0 {
			return f.Versions[i].Code.Value
		}
	}
	return ""
}

// fit drops the oldest inactive versions until the code is within its limits, and leaves room in the
// store for the next deployment. stored lists all values of the app, including new code.
func (d *document) fit(app string, stored []appstore.Info) error {
	sizes, freeValues, freeBytes, largest := map[string]int{}, appstore.MaxValues, appstore.MaxAppBytes, 0
	for _, v := range stored {
		if strings.HasPrefix(v.Name, codePrefix) {
			sizes[v.Name], largest = v.Size, max(largest, v.Size)
		} else {
			freeValues, freeBytes = freeValues-1, freeBytes-v.Size
		}
	}
	size := func(names map[string]bool) (total int) {
		for name := range names {
			total += sizes[name]
		}
		return total
	}
	if total := size(d.codeValues(true)); total > maxCodeBytes {
		return wire.Errorf(wire.CodeTooMany, "the functions of app %q would have %d bytes of compressed code, but the limit is %d", app, total, maxCodeBytes)
	}
	for {
		names := d.codeValues(false)
		if len(names) <= min(maxCodeValues, freeValues-1) && size(names) <= min(maxCodeBytes, freeBytes-largest) || !d.dropOldestVersion() {
			return nil
		}
	}
}

// dropOldestVersion drops the inactive version that was deployed first, if there is one.
func (d *document) dropOldestVersion() bool {
	var (
		owner *function
		at    int
	)
	for i := range d.Functions {
		f := &d.Functions[i]
		for j, v := range f.Versions {
			if v.Number != f.Active && (owner == nil || !v.Deployed.After(owner.Versions[at].Deployed)) {
				owner, at = f, j
			}
		}
	}
	if owner != nil {
		owner.Versions = slices.Delete(owner.Versions, at, at+1)
	}
	return owner != nil
}
