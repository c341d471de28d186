package deploy

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/appstore"
	"github.com/starling-im/starling/internal/feature/function/sandbox"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/wire"
)

func expectError(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
		t.Errorf("got %v, want %q", err, want)
	}
}

func TestSpecs(t *testing.T) {
	type spec = admin.FunctionSpec
	source := []byte("x")
	got, err := checkSpec("shop", "poll", spec{Source: source, Hosts: []string{"B.test:8443", "*.a.test", "b.test:8443", "[::1]:80", "127.0.0.1"}, Rooms: []string{"b/", "a", "a"}})
	if want := (settings{Hosts: []string{"*.a.test", "127.0.0.1", "[::1]:80", "b.test:8443"}, Rooms: []string{"a", "b/"}}); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v", got, err)
	}
	for _, host := range []string{"", "*", "::1", "a.test:", "https://a.test", "a.test/v1", "a.test:0", "a.test:080", "a.test:65536", "a.*.test", "bücher.test", "a.test,b.test", "me:hunter2@a.test"} {
		_, err := checkSpec("shop", "poll", spec{Source: source, Hosts: []string{host}})
		expectError(t, err, "invalid host")
	}
	for _, name := range []string{"", "a/b", "-a", "é", strings.Repeat("a", maxNameBytes+1)} {
		_, err := checkSpec("shop", name, spec{Source: source})
		expectError(t, err, "invalid function name")
	}
	for want, s := range map[string]spec{
		"is empty":                     {},
		"not both":                     {Source: source, Upload: "a/b"},
		"invalid file name":            {Source: source, Filename: "a\x1b.js"},
		"leave out the '*'":            {Source: source, Rooms: []string{"support-*"}},
		"invalid room prefix":          {Source: source, Rooms: []string{""}},
		`secret name "KEY=..."`:        {Source: source, Secrets: map[string]string{"KEY=hunter2": "x"}},
		"not empty":                    {Source: source, Secrets: map[string]string{"KEY": ""}},
		"together, but the limit is 1": {Source: source, Secrets: map[string]string{"KEY": strings.Repeat("hunter2", 3000)}},
	} {
		_, err := checkSpec("shop", "poll", s)
		expectError(t, err, want)
	}
}

func TestExports(t *testing.T) {
	schedule := func(value string) sandbox.Info {
		return sandbox.Info{Exports: []string{"onSchedule"}, Schedule: []byte(value)}
	}
	tool := func(value string) sandbox.Info { return sandbox.Info{Exports: []string{"onTool"}, Tool: []byte(value)} }
	var p program
	err := p.inspect("shop", sandbox.Info{
		Exports: []string{"onTool", "helper", "onSchedule"}, Tool: []byte(`{"description":"Adds.","readOnly":true}`),
		Schedule: []byte(`{"cron":"0 9 * * *","timezone":"Europe/Berlin","room":"general"}`),
	})
	if err != nil || !slices.Equal(p.Exports, []string{"onSchedule", "onTool"}) || !p.Tool.ReadOnly || len(p.Tool.Parameters) == 0 ||
		!slices.Equal(p.Schedules, []admin.FunctionSchedule{{Cron: "0 9 * * *", Timezone: "Europe/Berlin", Room: "general"}}) {
		t.Errorf("got %+v, %v", p, err)
	}
	for want, info := range map[string]sandbox.Info{
		"no trigger is exported":           {Exports: []string{"onmessage"}},
		"name it onMessage":                {Exports: []string{"onCall", "onmessage"}},
		"needs the export schedule":        schedule("null"),
		"needs the export tool":            tool(""),
		"but the function onTool is not":   {Exports: []string{"onCall"}, Tool: []byte(`{}`)},
		"the value is a JSON string":       schedule(`"0 9 * * *"`),
		"cron is a JSON number":            schedule(`{"cron":9,"room":"a"}`),
		`unknown field "tz"`:               schedule(`{"cron":"@daily","tz":"UTC","room":"a"}`),
		"has 0 entries":                    schedule(`[]`),
		"invalid cron expression":          schedule(`{"cron":"61 * * * *","room":"a"}`),
		"unknown time zone":                schedule(`{"cron":"@daily","timezone":"Berlin","room":"a"}`),
		"room is required":                 schedule(`{"cron":"@daily"}`),
		"do not run in inboxes":            schedule(`{"cron":"@daily","room":"inbox/bob"}`),
		"listed twice":                     schedule(`[{"cron":"@daily","room":"a"},{"cron":"@daily","room":"a"}]`),
		"description is required":          tool(`{}`),
		`a JSON Schema with type "object"`: tool(`{"description":"x","parameters":{"city":{"type":"string"}}}`),
		"the limit is 16384":               tool(`{"description":"` + strings.Repeat("x", maxToolBytes) + `"}`),
	} {
		expectError(t, new(program).inspect("shop", info), want)
	}
}

func TestDamagedValues(t *testing.T) {
	code := bytes.Repeat([]byte("code"), 100)
	packed, want := compress(code), peerop.FunctionCode{Hash: hashOf(code), Bytes: len(code)}
	if got, err := decompress(packed, want); err != nil || !bytes.Equal(got, code) {
		t.Errorf("got %d bytes, %v", len(got), err)
	}
	for _, value := range [][]byte{nil, packed[:len(packed)/2], code, compress(make([]byte, 1<<20))} {
		_, err := decompress(value, want)
		expectError(t, err, "is damaged")
	}
	for _, want.Bytes = range []int{-1, sandbox.MaxModuleBytes + 1} {
		_, err := decompress(packed, want)
		expectError(t, err, "the limit")
	}
	for value, want := range map[string]string{
		`{"v":2,"functions":7}`: "upgrade this node", `{"v":1,"functions":[{"name":"a","active":3}]}`: "damaged", `{"v":1,"generation":"hunter2"}`: "damaged",
	} {
		_, err := decode("shop", []byte(value))
		expectError(t, err, want)
	}
}

// deployTo adds a version with new code of a size, as a deployment does, and returns the store's values.
func deployTo(d *document, stored []appstore.Info, name string, size int) ([]appstore.Info, error) {
	i, ok := d.find(name)
	if !ok {
		d.Functions = slices.Insert(d.Functions, i, function{Name: name})
	}
	v := version{Number: d.Functions[i].Last + 1, Deployed: time.Unix(int64(d.Generation), 0)}
	v.Code.Value = d.codeName("hash")
	d.Functions[i].activate(v)
	stored = append(stored, appstore.Info{Name: v.Code.Value, Size: size})
	err := d.fit("shop", stored)
	d.Generation++
	garbage := d.garbage(stored)
	return slices.DeleteFunc(stored, func(v appstore.Info) bool { return slices.Contains(garbage, v.Name) }), err
}

func TestOldVersionsMakeRoom(t *testing.T) {
	for _, c := range []struct {
		name                           string
		otherValues, otherBytes        int
		functions, size, wantCodeCount int
	}{
		{"versions of one function", 0, 0, 1, 10, MaxVersions},
		{"values", 0, 0, MaxFunctions, 10, maxCodeValues},
		{"values that others leave", 100, 1, 10, 10, appstore.MaxValues - 101},
		{"bytes", 0, 0, 6, 4 << 20, 12},
		{"bytes that others leave", 4, 8 << 20, 6, 4 << 20, 7},
	} {
		var stored []appstore.Info
		for i := range c.otherValues {
			stored = append(stored, appstore.Info{Name: fmt.Sprint("filters/list.", i), Size: c.otherBytes})
		}
		var (
			d   document
			err error
		)
		for i := 0; i < 7*c.functions && err == nil; i++ {
			stored, err = deployTo(&d, stored, fmt.Sprint("f", i%c.functions), c.size)
		}
		stored = slices.DeleteFunc(stored, func(v appstore.Info) bool { return !strings.HasPrefix(v.Name, codePrefix) })
		if err != nil || len(stored) != c.wantCodeCount {
			t.Errorf("%s: %d code values, want %d; %v", c.name, len(stored), c.wantCodeCount, err)
		}
		for _, f := range d.Functions {
			if f.active() == nil || int(f.Versions[len(f.Versions)-1].Number) != 8-len(f.Versions) {
				t.Errorf("%s: %s does not have its newest versions: %+v", c.name, f.Name, f.Versions)
			}
		}
	}
	_, err := deployTo(new(document), nil, "f", maxCodeBytes+1)
	expectError(t, err, "bytes of compressed code")
}

func TestDeployAfterRollbackKeepsTheGoodVersion(t *testing.T) {
	var f function
	for n := range uint32(MaxVersions) {
		f.activate(version{Number: n + 1})
	}
	f.Active = 1
	if f.activate(version{Number: f.Last + 1}); f.version(1) == nil || f.version(2) != nil || len(f.Versions) != MaxVersions {
		t.Errorf("the versions are %+v", f.Versions)
	}
}

func TestCodeOfADeploymentInProgressIsNotGarbage(t *testing.T) {
	d := document{Generation: 7}
	stored := []appstore.Info{{Name: d.codeName(hashOf(nil))}}
	if got := d.garbage(stored); len(got) > 0 {
		t.Errorf("%q can still be committed", got)
	}
	if d.Generation++; len(d.garbage(stored)) != 1 {
		t.Error("code that lost the race is not garbage")
	}
}

func TestUploads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		type chunk = admin.FunctionChunk
		var us uploads
		defer us.clear()
		first, err := us.receive("fra-1", "shop", chunk{Size: 6, Data: []byte("abc")})
		if err != nil || first.Received != 3 {
			t.Fatal(first, err)
		}
		id := first.ID
		_, err = us.file("shop", id)
		expectError(t, err, "3 of 6 bytes")
		for want, c := range map[string]chunk{
			"continues at byte 3": {Upload: id, Offset: 4}, "starts at byte -1": {Upload: id, Offset: -1}, "ends at byte 7": {Upload: id, Offset: 3, Data: []byte("defg")},
			"differs": {Upload: id, Data: []byte("abd")}, "exceeds the limit": {Size: admin.MaxFunctionBytes + 1}, "invalid size 0": {Data: []byte("a")},
			"needs the ID": {Size: 6, Offset: 3},
		} {
			_, err := us.receive("fra-1", "shop", c)
			expectError(t, err, want)
		}
		for _, c := range []chunk{{Offset: 2, Data: []byte("cdef")}, {Offset: 3, Data: []byte("def")}, {Data: []byte("ab")}} {
			<-time.After(uploadIdleTimeout - time.Second)
			c.Upload = id
			if got, err := us.receive("fra-1", "shop", c); err != nil || got.Received != 6 {
				t.Errorf("%+v: %+v, %v", c, got, err)
			}
		}
		if _, err := us.file("other", id); wire.Code(err) != wire.CodeNotFound {
			t.Errorf("another app: %v", err)
		}
		if file, err := us.file("shop", id); err != nil || string(file) != "abcdef" {
			t.Errorf("got %q, %v", file, err)
		}
		for i := range maxAppUploads + 1 { // the deployed one gives way
			if _, err := us.receive("fra-1", "shop", chunk{Size: 1}); (err != nil) != (i == maxAppUploads) {
				t.Errorf("upload %d: %v", i, err)
			}
		}
		<-time.After(uploadIdleTimeout + time.Second)
		if _, err := us.receive("fra-1", "shop", chunk{Size: 1}); err != nil {
			t.Errorf("after the others expired: %v", err)
		}
	})
}
