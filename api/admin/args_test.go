package admin

import (
	"reflect"
	"slices"
	"testing"

	"github.com/starling-im/starling/wire"
)

type sampleArgs struct {
	App     string   `arg:"envelope"`
	Seq     uint64   `arg:"bits=53"`
	Group   *uint32  `arg:"optional"`
	Force   bool     `arg:"flag=force"`
	Regions []string `arg:"key=allow"`
}

var sample = Op[sampleArgs, int]{Spec{Name: "sample"}, newCodec("sample", reflect.TypeFor[sampleArgs]())}

func TestArgsRoundTrip(t *testing.T) {
	zero := uint32(0)
	for _, c := range []struct {
		args sampleArgs
		want []string
	}{
		{sampleArgs{App: "demo"}, []string{"0"}},
		{sampleArgs{Seq: 7, Group: &zero}, []string{"7", "0"}},
		{sampleArgs{Seq: 7, Group: &zero, Force: true, Regions: []string{"fra", "iad"}}, []string{"7", "0", "force", "allow=fra,iad"}},
	} {
		q := sample.Query(c.args)
		if !slices.Equal(q.Args, c.want) || q.App != c.args.App {
			t.Errorf("%+v is sent as %v, want %q", c.args, q, c.want)
		}
		if got, err := sample.ParseArgs(q); err != nil || !reflect.DeepEqual(got, c.args) {
			t.Errorf("%q is parsed as %+v, %v", q.Args, got, err)
		}
	}
}

func TestInvalidArgs(t *testing.T) {
	for _, args := range [][]string{
		{}, {""}, {"-1"}, {"9007199254740992"}, {"1", "4294967296"}, {"1", "2", "forced"}, {"1", "2", "allow="}, {"1", "2", "force", "force", "force"},
	} {
		if _, err := sample.ParseArgs(&wire.Query{Args: args}); wire.Code(err) != wire.CodeBadRequest {
			t.Errorf("%q: got %v, want bad_request", args, err)
		}
	}
}
