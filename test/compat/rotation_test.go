//go:build compat

package compat

import (
	"crypto/tls"
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
	"github.com/quic-go/quic-go"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/wire"
)

// TestSecretRotation has a release store secrets, knowledge, a file in a bucket and a backup.
// It upgrades the cluster, and rotates the cluster secret while fra-3 is offline.
func TestSecretRotation(t *testing.T) { forReleases(t, directory.LevelConsumers, checkSecretRotation) }

func checkSecretRotation(t *testing.T, r release) {
	s := newScenario(t, r.build(t), r.level, "fra")
	objects := s.useBucket()
	s.restart("fra-1", r.build(t))
	s.fill()
	stored := s.readSettled()
	s.do("backup create --to backups --key backup.key")
	token := strings.TrimSpace(s.do("token alice --app demo"))
	old := s.hello("fra-1", &wire.Hello{Token: token}).GetWelcome().GetResumeToken()
	if objects() == 0 {
		t.Fatal("the bucket is empty")
	}

	s.cli = current(t)
	s.restart("fra-1", current(t))
	s.join("fra-2", current(t))
	s.join("fra-3", current(t))
	s.waitPlaced()
	if f := s.hello("fra-3", &wire.Hello{Resume: old}); f.GetWelcome() == nil {
		t.Fatalf("before the rotation, the release's resume token got %v", f)
	}
	s.kill("fra-3")
	out := s.do("secret rotate")
	if t.Log(out); !strings.Contains(out, "no other secret is accepted") || !strings.Contains(out, "reconnecting: fra-3") {
		t.Errorf("secret rotate printed %q", out)
	}
	s.start("fra-3", current(t))
	s.restart("fra-1", current(t)) // so that nothing comes from memory
	s.waitReady("fra-3")
	fresh := s.hello("fra-1", &wire.Hello{Token: token}).GetWelcome().GetResumeToken()
	for id := range s.nodes {
		eventually(t, id+" to accept only the new secret", func() error {
			before, after := s.hello(id, &wire.Hello{Resume: old}), s.hello(id, &wire.Hello{Resume: fresh})
			if before.GetError().GetCode() != wire.CodeUnauthenticated || after.GetWelcome() == nil {
				return fmt.Errorf("the old resume token got %v, and the new one %v", before, after)
			}
			return nil
		})
		s.retry(fmt.Sprintf("files get team %s --as bob --to %s.png --data %[2]s", s.vars["FILE"], id))
		if readFile(t, s.dir, id+".png") != readFile(t, s.dir, "picture.png") {
			t.Errorf("the attachment at %s differs from the uploaded file", id)
		}
		if out := s.retry("knowledge search demo help refund --data " + id); !strings.Contains(out, "five days") {
			t.Errorf("the knowledge search at %s printed %q", id, out)
		}
	}
	s.requireData(stored)
	for id := range s.nodes {
		s.kill(id)
	}
	checkBackup(t, s, stored, "secret rotate")
}

// useBucket gives the nodes that start from now on a bucket, and returns a function that counts its objects.
func (c *cluster) useBucket() (objects func() int) {
	memory := s3mem.New()
	must(c.t, memory.CreateBucket("bucket"))
	server := httptest.NewServer(gofakes3.New(memory).Server())
	c.t.Cleanup(server.Close)
	c.env = []string{"STARLING_FILES=s3://bucket", "STARLING_FILES_ENDPOINT=" + server.URL, "AWS_ACCESS_KEY_ID=one", "AWS_SECRET_ACCESS_KEY=two"}
	return func() int {
		all, err := memory.ListBucket("bucket", nil, gofakes3.ListBucketPage{})
		must(c.t, err)
		return len(all.Contents)
	}
}

// hello returns a node's answer to the first frame of a session.
func (c *cluster) hello(id string, h *wire.Hello) *wire.Frame {
	c.t.Helper()
	conn, err := quic.DialAddr(c.t.Context(), c.nodes[id].addr, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"im/1"}}, nil)
	must(c.t, err)
	defer conn.CloseWithError(wire.CloseNormal, "")
	stream, err := conn.OpenStreamSync(c.t.Context())
	must(c.t, err)
	_, err = stream.Write(wire.AppendMessage(nil, &wire.Frame{Id: 1, Body: &wire.Frame_Hello{Hello: h}}))
	must(c.t, err)
	f, err := wire.NewReader(stream, wire.ClientFrame).Frame()
	must(c.t, err)
	return f
}
