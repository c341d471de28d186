package hook

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"syscall"
)

// OnOutcome sets a function that learns the outcome of each call. failure is empty after a
// success. Otherwise it is a status code or a fixed phrase: unlike the text of an error, it
// never has a part of the URL or the response. Call OnOutcome before the first call.
func (c *Caller) OnOutcome(observe func(app, hook, failure string)) { c.observe = observe }

// classify describes the outcome of a call for OnOutcome.
func classify(err error) string {
	var dns *net.DNSError
	var certificate *tls.CertificateVerificationError
	switch status := statusOf(err).code; {
	case err == nil:
		return ""
	case status != 0:
		return fmt.Sprint("status ", status)
	case errors.Is(err, errInvalidResponse):
		return "the response is not a valid decision"
	case errors.Is(err, errResponded):
		return "a redirect or an oversized response"
	case errors.Is(err, ErrNotAllowed):
		return "hook_networks does not allow the address"
	case errors.As(err, &dns):
		return "the host name does not resolve"
	case errors.As(err, &certificate):
		return "the TLS certificate is not trusted"
	case errors.Is(err, syscall.ECONNREFUSED):
		return "the connection was refused"
	case errors.Is(err, context.DeadlineExceeded):
		return "no response in time"
	}
	return "the connection failed"
}
