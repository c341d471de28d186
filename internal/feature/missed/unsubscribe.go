package missed

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/feature/push"
	"github.com/starling-im/starling/room"
)

// An unsubscribe link can only turn these mails off. Its token is derived from the user's address, so it is
// no credential of its own: it works for as long as package access accepts that address.

// UnsubscribePath is the route of [Service.ServeUnsubscribe], for GET and POST.
const UnsubscribePath = "/v1/email/unsubscribe"

const (
	// unsubscribeInterval and unsubscribeBurst limit the POST requests from one network address.
	unsubscribeInterval, unsubscribeBurst = time.Second, 60
	tokenBytes                            = 16
)

func tokenOf(secret, address string) string {
	mac := hmac.New(sha256.New, []byte(secret))
	mac.Write([]byte(address))
	return base64.RawURLEncoding.EncodeToString(mac.Sum(nil)[:tokenBytes])
}

func unsubscribeURL(origin string, inbox room.ID, secret, address string) string {
	query := url.Values{"app": {inbox.App}, "user": {ownerOf(inbox)}, "token": {tokenOf(secret, address)}}
	return origin + UnsubscribePath + "?" + query.Encode()
}

// ServeUnsubscribe turns a user's mails off on a POST, as RFC 8058 describes. A GET only shows a button,
// because scanners open every link in a mail.
func (s *Service) ServeUnsubscribe(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodPost {
		writePage(w, r, askPage)
		return
	}
	if from, _ := netip.ParseAddrPort(r.RemoteAddr); !s.unsubscribes.Allow(from.Addr().String()) {
		writePage(w, r, page{http.StatusTooManyRequests, retryPage.english, retryPage.chinese})
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), cluster.RequestTimeout)
	defer cancel()
	query := r.URL.Query()
	writePage(w, r, s.unsubscribe(ctx, query.Get("app"), query.Get("user"), query.Get("token")))
}

// unsubscribe gives the same answer for an unknown user as for a wrong token.
func (s *Service) unsubscribe(ctx context.Context, app, user, token string) page {
	_, known := s.cfg.Cluster.State().App(app)
	if !known || !isUserID(user) || len(token) != base64.RawURLEncoding.EncodedLen(tokenBytes) {
		return invalidPage
	}
	q, _, err := s.load(ctx, inboxOf(app, user))
	if err != nil {
		return retryPage
	}
	address, err := s.cfg.Email.Address(ctx, app, user)
	if err != nil {
		return retryPage
	}
	if q.Secret == "" || address == "" || !hmac.Equal([]byte(token), []byte(tokenOf(q.Secret, address))) {
		return invalidPage
	}
	if _, err := s.cfg.Router.SendWait(ctx, push.TurnOffEmail(app, user)); err != nil {
		return retryPage
	}
	return donePage
}

func isUserID(user string) bool {
	fits := user != "" && len(user) <= room.NameBytes
	return fits && utf8.ValidString(user) && !strings.ContainsFunc(user, unicode.IsControl)
}

// page is a response, as HTML in two languages. None quotes the request.
type page struct {
	status           int
	english, chinese string
}

const formStart = `<form method="post"><input type="hidden" name="List-Unsubscribe" value="One-Click">`

var (
	askPage = page{
		http.StatusOK,
		`<h1>Turn off mails about unread messages?</h1><p>You will still get the sign-in codes that you ask for.</p>` +
			formStart + `<button>Turn off</button></form>`,
		`<h1>关闭未读消息邮件？</h1><p>你仍会收到自己请求的登录验证码。</p>` +
			formStart + `<button>关闭</button></form>`,
	}
	donePage = page{
		http.StatusOK,
		`<h1>Mails about unread messages are off</h1><p>You can turn them on again in the chat’s settings.</p>`,
		`<h1>未读消息邮件已关闭</h1><p>你可以在聊天的设置中重新开启。</p>`,
	}
	invalidPage = page{
		http.StatusNotFound,
		`<h1>This link is not valid</h1><p>You can turn the mails off in the chat’s settings.</p>`,
		`<h1>此链接无效</h1><p>你可以在聊天的设置中关闭这些邮件。</p>`,
	}
	retryPage = page{
		http.StatusServiceUnavailable,
		`<h1>The mails could not be turned off</h1><p>Try again in a minute.</p>` +
			formStart + `<button>Try again</button></form>`,
		`<h1>暂时无法关闭邮件</h1><p>请稍后重试。</p>` + formStart + `<button>重试</button></form>`,
	}
)

const pageStyle = `:root{color-scheme:light dark}body{font:1rem/1.5 system-ui,sans-serif;max-width:30rem;` +
	`margin:15vh auto;padding:0 1rem}h1{font-size:1.4rem}button{font:inherit;padding:.5rem 1.25rem}`

func writePage(w http.ResponseWriter, r *http.Request, p page) {
	language, title, body := "en", "Email notifications", p.english
	if strings.HasPrefix(r.Header.Get("Accept-Language"), "zh") {
		language, title, body = "zh", "邮件通知", p.chinese
	}
	style := sha256.Sum256([]byte(pageStyle))
	w.Header().Set("Content-Security-Policy", "default-src 'none'; frame-ancestors 'none'; form-action 'self'; "+
		"style-src 'sha256-"+base64.StdEncoding.EncodeToString(style[:])+"'")
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(p.status)
	fmt.Fprintf(w, `<!doctype html><html lang="%s"><meta name="viewport" content="width=device-width">`+
		`<title>%s</title><style>%s</style><main>%s</main></html>`, language, title, pageStyle, body)
}
