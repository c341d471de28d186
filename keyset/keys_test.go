package keyset

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"encoding/base64"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestKeySetsOfRealProviders(t *testing.T) {
	r, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	ec, err := ecdsa.GenerateKey(elliptic.P521(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	point, _ := ec.PublicKey.Bytes()
	b64 := base64.RawURLEncoding.EncodeToString
	members := strings.NewReplacer(
		"$rsa", fmt.Sprintf(`"kty":"RSA","e":"AQAB","n":%q`, b64(r.N.Bytes())),
		"$padded", fmt.Sprintf(`"kty":"RSA","e":"AQAB","n":%q`, base64.StdEncoding.EncodeToString(append([]byte{0}, r.N.Bytes()...))),
		"$ec", fmt.Sprintf(`"kty":"EC","crv":"P-521","x":%q,"y":%q`, b64(point[1:67]), b64(point[67:])),
	)
	for _, c := range []struct {
		keys, kid, alg string
		want           any
	}{
		{`{$rsa,"kid":"a","x5t":"NDJBQg","x5t#S256":7,"x5c":"not a list","x5u":"?"}`, "a", "RS256", r.Public()},
		{`{$padded,"kid":"a"}`, "a", "RS512", r.Public()},
		{`{$rsa,"kid":"a","alg":"PS384"}`, "a", "PS384", r.Public()},
		{`{$rsa,"kid":"a","alg":"PS384"}`, "a", "RS256", nil},
		{`{$ec,"kid":"a"}`, "a", "ES512", ec.Public()},
		{`{$ec,"kid":"a"}`, "a", "ES256", nil},
		{`{$ec,"kid":"a"},{$rsa,"kid":"a"}`, "a", "PS256", r.Public()},
		{`{$rsa}`, "", "RS256", r.Public()},
		{`{$rsa}`, "a", "RS256", r.Public()},
		{`{$rsa,"kid":"a"},{$ec,"kid":"b"},{$rsa,"use":"enc"}`, "", "RS256", r.Public()},
		{`{$rsa,"kid":"a"},{$rsa,"kid":"b"}`, "", "RS256", nil},
		{`{$rsa,"kid":"a"}`, "b", "RS256", nil},
	} {
		set, err := parse([]byte(`{"keys":[` + members.Replace(c.keys) + `]}`))
		key, _ := set.find(c.kid, c.alg)
		if err != nil || (key == nil) != (c.want == nil) || key != nil && !r.PublicKey.Equal(key) && !ec.PublicKey.Equal(key) || fmt.Sprintf("%T", key) != fmt.Sprintf("%T", c.want) {
			t.Errorf("%s with kid %q and %s: got %T (%v), want %T", c.keys, c.kid, c.alg, key, err, c.want)
		}
	}
}

func TestSkippedKeysAreLoggedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		set := strings.Replace(setOf(t, "a"), "[", `[{"kty":"RSA","kid":"short","n":"AQAB","e":"AQAB"},`, 1)
		p := &provider{t: t, says: func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, set) }}
		c, err := Open(Config{Store: new(disk), Transport: p, Log: slog.New(slog.NewTextHandler(&log, nil))})
		if err != nil {
			t.Fatal(err)
		}
		c.Want([]string{url})
		go c.Run(t.Context())
		time.Sleep(3 * refreshEvery)
		synctest.Wait()
		has(t, c, "a", true, "")
		if strings.Count(log.String(), "short") != 1 || !strings.Contains(log.String(), "17 bits") {
			t.Errorf("the log is %s", &log)
		}
	})
}

func TestKeyWithoutIDIsReplacedWithinAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &provider{t: t, kids: []string{"a"}}
		c := run(t, p, new(disk))
		p.has("b")
		before, _ := c.KeyFor(url, "", "EdDSA")
		time.Sleep(unnamedRefreshInterval + time.Second)
		after, err := c.KeyFor(url, "", "EdDSA")
		if before == nil || after == nil || fmt.Sprint(before) == fmt.Sprint(after) {
			t.Errorf("the key was %v and is %v (%v)", before, after, err)
		}
	})
}
