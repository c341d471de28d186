package sitegate

import (
	"encoding/json"
	"reflect"
	"slices"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/wire"
)

// A rule lets one operation cross a site's uplink.
type rule struct {
	name       string
	directions direction
	request    func(scope, *wire.Query, direction) bool
	// answer checks and trims a site's answer. It is nil if callers apply the answer only to what
	// the request has named.
	answer func(scope, *wire.Answer) bool
}

func byName(lists ...[]rule) map[string]rule {
	all := map[string]rule{}
	for _, r := range slices.Concat(lists...) {
		if _, taken := all[r.name]; taken {
			panic("sitegate: operation " + r.name + " has two rules")
		}
		all[r.name] = r
	}
	return all
}

// allow permits the calls whose arguments pass a check. It decodes them exactly as the handler
// does. trim, if given, removes from a site's answer what the site has no say in.
//
// Inlining would compile its closures again for each rule.
//
//go:noinline
func allow[A, R any](op admin.Op[A, R], d direction, check func(scope, A, direction) bool, trim ...func(scope, *R)) rule {
	r := rule{name: op.Name, directions: d, request: func(s scope, q *wire.Query, d direction) bool {
		args, err := op.ParseArgs(q)
		return err == nil && check(s, args, d)
	}}
	if len(trim) > 0 {
		r.answer = func(s scope, a *wire.Answer) bool {
			result, err := op.Decode(a.GetJson())
			if err == nil {
				trim[0](s, &result)
				a.Json, err = json.Marshal(result)
			}
			return err == nil
		}
	}
	return r
}

// ofApp permits the calls whose argument App is one of the site's. The handler must touch no other app.
func ofApp[A, R any](op admin.Op[A, R], d direction, trim ...func(scope, *R)) rule {
	app := argument[A, string]("App")
	if _, ok := reflect.TypeFor[A]().FieldByName("Group"); ok {
		group := argument[A, uint32]("Group")
		return allow(op, d, func(s scope, a A, _ direction) bool { return s.reaches(app(a), group(a)) }, trim...)
	}
	return allow(op, d, func(s scope, a A, _ direction) bool { return s.hasApp(app(a)) }, trim...)
}

// ofGroup permits the calls whose argument Group is one of the site's.
func ofGroup[A, R any](op admin.Op[A, R], d direction, trim ...func(scope, *R)) rule {
	group := argument[A, uint32]("Group")
	return allow(op, d, func(s scope, a A, _ direction) bool { return s.hasGroup(group(a)) }, trim...)
}

// ofRegion permits the calls whose argument Region is the site.
func ofRegion[A, R any](op admin.Op[A, R], d direction) rule {
	region := argument[A, string]("Region")
	return allow(op, d, func(s scope, a A, _ direction) bool { return s.isRegion(region(a)) })
}

// always permits all calls. Their arguments must name nothing of any app.
func always[A, R any](op admin.Op[A, R], d direction, trim ...func(scope, *R)) rule {
	return allow(op, d, func(scope, A, direction) bool { return true }, trim...)
}

// argument returns the getter of a field of A. It panics, when the program starts, if there is none.
//
//go:noinline
func argument[A, T any](name string) func(A) T {
	get := func(a A) T { return reflect.ValueOf(a).FieldByName(name).Interface().(T) }
	get(*new(A))
	return get
}

// rows trims a list to the rows that pass a check.
func rows[T any](keep func(scope, T) bool) func(scope, *[]T) {
	return func(s scope, list *[]T) { *list = slices.DeleteFunc(*list, func(row T) bool { return !keep(s, row) }) }
}

func every[T any](list []T, ok func(T) bool) bool {
	return !slices.ContainsFunc(list, func(x T) bool { return !ok(x) })
}
