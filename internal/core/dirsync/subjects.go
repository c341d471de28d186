package dirsync

import (
	"cmp"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/starling-im/starling/directory"
)

// A subject is a part of the directory that a change overwrites, such as one key or one setting of an
// app. It is a path, and includes the subjects that it is a prefix of.

func subjectPath(parts ...string) string {
	var path strings.Builder
	for _, part := range parts {
		path.WriteString(strconv.Quote(part) + "/")
	}
	return path.String()
}

func overlaps(subject string, others []string) bool {
	return slices.ContainsFunc(others, func(other string) bool { return strings.HasPrefix(subject, other) || strings.HasPrefix(other, subject) })
}

// subjectsOf returns what a change would overwrite. The changes without a subject merge by themselves.
func subjectsOf(c directory.Change) (subjects []string) {
	add := func(parts ...string) {
		if parts[len(parts)-1] != "" {
			subjects = append(subjects, subjectPath(parts...))
		}
	}
	app := c.App()
	add("app", cmp.Or(c.PutApp.Name, c.ReplaceApp.App.Name))
	add("app", app, "key", cmp.Or(c.PutKey.Key.ID, c.DeleteKey.Key.ID))
	add("app", app, "issuer", cmp.Or(c.PutIssuer.Issuer.URL, c.DeleteIssuer.Issuer.URL))
	add("app", app, "hook", c.PutHook.Hook.Name)
	add("app", app, "rule", cmp.Or(c.PutRule.Rule.Pattern, c.DeleteRule.Rule.Pattern))
	add("room", app, cmp.Or(c.PutException.Room, c.DeleteException.Room))
	eachChangedSetting(&c.SetApp.Settings, c.SetApp.Was, func(name string, _ func()) { add("app", app, "setting", name) })
	add("node", cmp.Or(c.PutNode.ID, c.Join.Node.ID, c.DeleteNode, c.LeaveNode, c.StayNode))
	add("token", cmp.Or(c.PutToken.ID, c.DeleteToken))
	add("site", cmp.Or(c.PutSite.Name, c.RemoveSite.Name))
	add("region", cmp.Or(c.CloseRegion.Region, c.OpenRegion.Region))
	add("lenders", c.SetLenders.Region)
	if c.Rehearsal != "" {
		add("rehearsal")
	}
	for name, set := range map[string]bool{"reconcile": c.Reconcile != "", "spread": c.Spread, "gossip": c.PutGossip.Version > 0, "secret": c.PutSecret != directory.SecretState{}} {
		if set {
			add(name)
		}
	}
	return subjects
}

// eachChangedSetting calls fn for each setting or quota in which now differs from was. undo resets it in now.
func eachChangedSetting(now *directory.Settings, was directory.Settings, fn func(name string, undo func())) {
	var visit func(prefix string, now, was reflect.Value)
	visit = func(prefix string, now, was reflect.Value) {
		for i := range now.NumField() {
			name, field := prefix+now.Type().Field(i).Name, now.Field(i)
			if field.Kind() == reflect.Struct {
				visit(name+".", field, was.Field(i))
			} else if !field.Equal(was.Field(i)) {
				fn(name, func() { field.Set(was.Field(i)) })
			}
		}
	}
	visit("", reflect.ValueOf(now).Elem(), reflect.ValueOf(was))
}

// changedSubjects returns what an applied change has overwritten. A new definition of an app counts only
// for the parts that it has altered or removed: the others may just have been copied from the recovered one.
func changedSubjects(a Applied) []string {
	c := a.Change
	if c.MoveRoom.Room != "" {
		return []string{subjectPath("room", c.MoveRoom.App, c.MoveRoom.Room)}
	}
	was, existed := a.Old.App(cmp.Or(c.PutApp.Name, c.ReplaceApp.App.Name))
	if !existed {
		return subjectsOf(c)
	}
	now, _ := a.New.App(was.Name)
	subjects := []string{subjectPath("app", was.Name, "definition")}
	add := func(kind string, names ...string) {
		for _, name := range names {
			subjects = append(subjects, subjectPath("app", was.Name, kind, name))
		}
	}
	add("key", altered(was.Keys, now.Keys, func(k directory.Key) string { return k.ID })...)
	add("issuer", altered(was.Issuers, now.Issuers, func(i directory.Issuer) string { return i.URL })...)
	add("hook", altered(was.Hooks, now.Hooks, func(h directory.Hook) string { return h.Name })...)
	add("rule", altered(was.Rules, now.Rules, func(r directory.Rule) string { return r.Pattern })...)
	eachChangedSetting(&now.Settings, was.Settings, func(name string, _ func()) { add("setting", name) })
	return subjects
}

// altered returns the names of the elements of was that now does not have unchanged.
func altered[T any](was, now []T, name func(T) string) (names []string) {
	for _, old := range was {
		if !slices.ContainsFunc(now, func(e T) bool { return reflect.DeepEqual(e, old) }) {
			names = append(names, name(old))
		}
	}
	return names
}
