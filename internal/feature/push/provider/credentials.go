package provider

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/starling-im/starling/api/admin"
)

const (
	// MaxKeyFileBytes limits a .p8 file and a service account file.
	MaxKeyFileBytes = 16 << 10
	// maxSettingBytes limits a subject, a topic and a server's URL.
	maxSettingBytes = 255
	// maxTopics limits the APNs topics of an app.
	maxTopics = 32
	// minRSABits and maxRSABits limit the key of a service account; larger keys sign too slowly.
	minRSABits, maxRSABits = 2048, 4096

	googleTokenURL = "https://oauth2.googleapis.com/token"
	googleFCMURL   = "https://fcm.googleapis.com"
)

// Credentials are an app's keys. A nil field means that its provider is off. They are never modified.
type Credentials struct {
	WebPush *VAPID
	APNs    *APNsKey
	FCM     *ServiceAccount
}

// Has reports whether a device of a provider can register. Other needs no key.
func (c Credentials) Has(provider string) bool {
	switch provider {
	case WebPush, UnifiedPush:
		return c.WebPush != nil
	case APNs:
		return c.APNs != nil
	case FCM:
		return c.FCM != nil
	}
	return provider == Other
}

// CustomURLs returns the servers that replace those of Apple and Google.
func (c Credentials) CustomURLs() []string {
	var urls []string
	if c.APNs != nil {
		urls = append(urls, c.APNs.URL)
	}
	if c.FCM != nil {
		urls = append(urls, c.FCM.URL, c.FCM.TokenURL)
	}
	return slices.DeleteFunc(urls, func(url string) bool { return url == "" || url == googleTokenURL })
}

// keyID identifies a key with its settings. It covers the private key, so that an app
// cannot get the cached token of another by naming its team or account.
type keyID [sha256.Size]byte

func newKeyID(parts ...any) keyID { return sha256.Sum256(encodeJSON(parts)) }

// APNsKey is a signing key of an Apple developer team, for one app.
type APNsKey struct {
	admin.APNsInfo
	id  keyID
	key *ecdsa.PrivateKey
}

var (
	appleID  = regexp.MustCompile(`^[A-Z0-9]{10}$`)
	bundleID = regexp.MustCompile(`^[A-Za-z0-9-]+(\.[A-Za-z0-9-]+)+$`)
)

// NewAPNsKey checks the settings for APNs.
func NewAPNsKey(setup admin.APNsSetup) (*APNsKey, error) {
	const want = "give the AuthKey_KEYID.p8 file from Keys in the Apple developer account"
	parsed, err := parsePrivateKey(setup.Key)
	if err != nil {
		return nil, fmt.Errorf("the APNs key %w: %s", err, want)
	}
	key, ok := parsed.(*ecdsa.PrivateKey)
	switch {
	case !ok || key.Curve != elliptic.P256():
		return nil, errors.New("the APNs key is not a P-256 key: " + want)
	case !appleID.MatchString(setup.KeyID):
		return nil, fmt.Errorf("invalid APNs key ID %.20q: it has 10 capital letters and digits, as in the name of the .p8 file", setup.KeyID)
	case !appleID.MatchString(setup.TeamID):
		return nil, fmt.Errorf("invalid APNs team ID %.20q: it has 10 capital letters and digits", setup.TeamID)
	}
	url, err := serverURL("the APNs URL", setup.URL)
	if err != nil {
		return nil, err
	}
	info := admin.APNsInfo{TeamID: setup.TeamID, KeyID: setup.KeyID, Topic: setup.Topic, URL: url, OtherTopics: setup.OtherTopics}
	topics := info.Topics()
	if len(topics) > maxTopics {
		return nil, fmt.Errorf("there are %d APNs topics, and the limit is %d", len(topics), maxTopics)
	}
	for _, topic := range topics {
		if !bundleID.MatchString(topic) || len(topic) > maxSettingBytes {
			return nil, fmt.Errorf("invalid APNs topic %.80q: give the app's bundle ID, such as com.example.chat", topic)
		}
	}
	return &APNsKey{info, newKeyID(setup), key}, nil
}

// CheckTopic refuses a device whose topic the app does not list. The key may be valid for all apps of its team.
func (k *APNsKey) CheckTopic(d Device) error {
	if d.Topic != "" && !slices.Contains(k.Topics(), d.Topic) {
		return fmt.Errorf("the APNs topic %.80q is not in the app's push settings", d.Topic)
	}
	return nil
}

// ServiceAccount is a Google service account that may send through FCM.
type ServiceAccount struct {
	admin.FCMInfo
	// TokenURL is where the account gets its access tokens.
	TokenURL string
	id       keyID
	keyName  string
	key      *rsa.PrivateKey
}

var projectID = regexp.MustCompile(`^[a-z0-9][a-z0-9.:-]{0,99}$`)

// NewServiceAccount checks the settings for FCM.
func NewServiceAccount(setup admin.FCMSetup) (*ServiceAccount, error) {
	invalid := func(why string) (*ServiceAccount, error) {
		return nil, fmt.Errorf("the service account file %s: generate a private key under Project settings, Service accounts in the Firebase console", why)
	}
	var file struct {
		Type        string          `json:"type"`
		ProjectID   string          `json:"project_id"`
		KeyName     string          `json:"private_key_id"`
		Key         string          `json:"private_key"`
		ClientEmail string          `json:"client_email"`
		TokenURL    string          `json:"token_uri"`
		ProjectInfo json.RawMessage `json:"project_info"`
	}
	switch {
	case len(setup.ServiceAccount) > MaxKeyFileBytes:
		return invalid(fmt.Sprintf("is larger than %d bytes", MaxKeyFileBytes))
	case json.Unmarshal([]byte(setup.ServiceAccount), &file) != nil: // its error could quote the key
		return invalid("is not a JSON key file")
	case file.ProjectInfo != nil:
		return invalid("is google-services.json, which belongs in the Android app")
	case file.Type != "service_account":
		return invalid(fmt.Sprintf("has the type %.40q, not \"service_account\"", file.Type))
	case !projectID.MatchString(file.ProjectID):
		return invalid(fmt.Sprintf("has the invalid project_id %.40q", file.ProjectID))
	case !strings.Contains(file.ClientEmail, "@") || !fcmToken.MatchString(file.ClientEmail) || len(file.ClientEmail) > maxSettingBytes:
		return invalid(fmt.Sprintf("has the invalid client_email %.40q", file.ClientEmail))
	}
	parsed, err := parsePrivateKey(file.Key)
	if err != nil {
		return invalid("has a private_key that " + err.Error())
	}
	key, ok := parsed.(*rsa.PrivateKey)
	if !ok || key.N.BitLen() < minRSABits || key.N.BitLen() > maxRSABits {
		return invalid(fmt.Sprintf("has a private_key that is not an RSA key of %d to %d bits", minRSABits, maxRSABits))
	}
	account := &ServiceAccount{FCMInfo: admin.FCMInfo{ProjectID: file.ProjectID, ClientEmail: file.ClientEmail}, id: newKeyID(setup), keyName: file.KeyName, key: key}
	if account.TokenURL, err = serverURL("the token_uri of the service account", cmp.Or(file.TokenURL, googleTokenURL)); err != nil {
		return nil, err
	}
	if account.URL, err = serverURL("the FCM URL", setup.URL); err != nil {
		return nil, err
	}
	return account, nil
}

// parsePrivateKey parses a key in PEM. Its errors continue a sentence, and quote nothing.
func parsePrivateKey(text string) (key any, err error) {
	if len(text) > MaxKeyFileBytes {
		return nil, fmt.Errorf("is larger than %d bytes", MaxKeyFileBytes)
	}
	block, rest := pem.Decode([]byte(strings.TrimSpace(text)))
	if block != nil && block.Type == "EC PARAMETERS" { // from openssl ecparam -genkey
		block, _ = pem.Decode(rest)
	}
	switch {
	case block == nil:
		return nil, errors.New("is not complete PEM text from BEGIN PRIVATE KEY to END PRIVATE KEY")
	case block.Type == "CERTIFICATE":
		return nil, errors.New("is a certificate, and only keys are supported")
	case block.Type == "PRIVATE KEY":
		key, err = x509.ParsePKCS8PrivateKey(block.Bytes)
	case block.Type == "EC PRIVATE KEY":
		key, err = x509.ParseECPrivateKey(block.Bytes)
	case block.Type == "RSA PRIVATE KEY":
		key, err = x509.ParsePKCS1PrivateKey(block.Bytes)
	default:
		return nil, errors.New("is not an unencrypted private key")
	}
	if err != nil {
		return nil, errors.New("is damaged")
	}
	return key, nil
}

// serverURL checks a URL to which a path may be appended, or "".
func serverURL(what, text string) (string, error) {
	if text == "" {
		return "", nil
	}
	if _, err := parseURL(text); err != nil {
		return "", fmt.Errorf("%s %w", what, err)
	}
	if strings.ContainsAny(text, "?# ") || len(text) > maxSettingBytes {
		return "", fmt.Errorf("%s must have no query, fragment or space, and at most %d bytes", what, maxSettingBytes)
	}
	return strings.TrimRight(text, "/"), nil
}
