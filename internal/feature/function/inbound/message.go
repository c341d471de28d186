package inbound

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"mime"
	"net/http"
	"slices"
	"strings"
	"unicode"
)

// maxHeaderValueBytes limits the value of a response's header.
const maxHeaderValueBytes = 1024

// Request is the input of the export fetch. The names of its headers are in lower case.
type Request struct {
	Method  string            `json:"method"`
	URL     string            `json:"url"`
	Headers map[string]string `json:"headers"`
	Body    []byte            `json:"base64,omitempty"`
}

// Response is the result of the export fetch.
type Response struct {
	Status  int               `json:"status"`
	Headers map[string]string `json:"headers,omitempty"`
	Body    []byte            `json:"base64,omitempty"`
}

var (
	// ambientHeaders are the prefixes of headers with which a browser, or a proxy that has signed its
	// user in, identifies a visitor to this origin. A link must not hand them to an app.
	ambientHeaders = []string{
		"cookie", "proxy-", "referer", "forwarded", "x-forwarded-", "x-real-ip", "x-auth-request-", "cf-access-", "x-amzn-oidc-", "x-goog-iap-", "x-ms-token-",
		"x-ms-client-principal", "remote-", "x-authentik-",
	}
	// allowedHeaders affect only their own response. Many others act on the whole origin, as Set-Cookie
	// and Alt-Svc do, or on a proxy, as X-Accel-Redirect does.
	allowedHeaders = []string{
		"access-control-allow-headers", "access-control-allow-methods", "access-control-allow-origin", "access-control-max-age", "allow",
		"content-language", "content-type", "etag", "retry-after", "webhook-allowed-origin", "webhook-allowed-rate", "x-hook-secret", "x-request-id",
	}
	// inertTypes are media types that no browser runs, or shows as a page. The pages of this origin
	// trust its scripts and style sheets. XML can be a page, so it is served as a download.
	inertTypes = []string{
		"application/json", "application/problem+json", "application/octet-stream", "application/x-www-form-urlencoded", "application/xml",
		"image/gif", "image/jpeg", "image/png", "image/webp", "text/calendar", "text/csv", "text/plain", "text/xml",
	}
)

// keyOf returns the ID that a sender repeats when it retries.
func keyOf(h http.Header) string {
	return cmp.Or(h.Get("Idempotency-Key"), h.Get("X-GitHub-Delivery"), h.Get("Webhook-Id"))
}

func requestOf(r *http.Request, body []byte) Request {
	// The port without TLS is for a proxy that terminates it.
	request := Request{Method: r.Method, URL: "https://" + cmp.Or(r.Host, "localhost") + r.URL.RequestURI(), Headers: map[string]string{}, Body: body}
	for name, values := range r.Header {
		name = strings.ToLower(name)
		if !slices.ContainsFunc(ambientHeaders, func(prefix string) bool { return strings.HasPrefix(name, prefix) }) {
			request.Headers[name] = strings.Join(values, ", ")
		}
	}
	// In a browser's request, only a script's bearer token is certainly meant for the function.
	if mode := r.Header.Get("Sec-Fetch-Mode"); r.Header.Get("Sec-Fetch-Site") != "" {
		if mode != "cors" || r.Header.Get("Cookie") != "" || !strings.HasPrefix(r.Header.Get("Authorization"), "Bearer ") {
			delete(request.Headers, "authorization")
		}
	}
	return request
}

// ParseResponse decodes a function's result, and removes what is not safe to send. It returns the
// names of the headers that it has removed or replaced.
func ParseResponse(output []byte) (r Response, changed []string, err error) {
	switch err := json.Unmarshal(output, &r); {
	case err != nil:
		return r, nil, errors.New("fetch must return a response")
	case r.Status < 200 || r.Status > 599 || r.Status/100 == 3:
		return r, nil, fmt.Errorf("the response has the status %d: must be 200 to 299 or 400 to 599, because a function cannot redirect", r.Status)
	case len(r.Body) > MaxBodyBytes:
		return r, nil, fmt.Errorf("the response's body has %d bytes; the limit is %d", len(r.Body), MaxBodyBytes)
	}
	safe := map[string]string{}
	for _, given := range slices.Sorted(maps.Keys(r.Headers)) {
		name, value := strings.ToLower(given), r.Headers[given]
		if name == "content-type" {
			value = inertType(value)
		}
		if slices.Contains(allowedHeaders, name) && value != "" && len(value) <= maxHeaderValueBytes && !strings.ContainsFunc(value, unicode.IsControl) {
			safe[name] = value
		} else {
			changed = append(changed, name)
		}
	}
	r.Headers = safe
	return r, changed, nil
}

// inertType returns a Content-Type in canonical form, or "" if it is not inert.
func inertType(value string) string {
	mediaType, parameters, err := mime.ParseMediaType(value)
	if err != nil || !slices.Contains(inertTypes, mediaType) || strings.Contains(parameters["charset"], ",") { // browsers take the last of a list
		return ""
	}
	maps.DeleteFunc(parameters, func(name, _ string) bool { return name != "charset" })
	return mime.FormatMediaType(mediaType, parameters)
}

func (r Response) write(w http.ResponseWriter) {
	h := w.Header()
	h.Set("Content-Type", "text/plain; charset=utf-8")
	for name, value := range r.Headers {
		h.Set(name, value)
	}
	if strings.Contains(h.Get("Content-Type"), "/xml") {
		h.Set("Content-Disposition", "attachment")
	}
	h.Set("Content-Security-Policy", "sandbox; default-src 'none'; frame-ancestors 'none'")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Cache-Control", "no-store")
	w.WriteHeader(r.Status)
	_, _ = w.Write(r.Body) // the sender has gone, or the status has no body
}
