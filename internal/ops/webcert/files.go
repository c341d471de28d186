package webcert

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/configerr"
	"github.com/starling-im/starling/internal/textfile"
)

const (
	// webPollInterval is how often the web certificate's files are read.
	webPollInterval = 10 * time.Second
	// webWarnInterval is how often the node warns that their renewal is overdue.
	webWarnInterval = 24 * time.Hour
)

// webFiles is a web certificate that another program renews. Such programs, for example
// certbot, replace the files without notice, so they are polled.
type webFiles struct {
	certFile, keyFile string
	current           atomic.Pointer[tls.Certificate] // nil if none is configured
	onChange          func()
}

// load reads the certificate and its key, and reports whether the certificate has changed.
func (w *webFiles) load() (changed bool, err error) {
	if w.certFile == "" {
		return false, nil
	}
	next, err := textfile.LoadX509KeyPair(w.certFile, w.keyFile)
	if err != nil {
		return false, &configerr.Error{Field: "web", Problem: "cannot be used: " + err.Error()}
	}
	if current := w.current.Load(); current != nil && slices.EqualFunc(current.Certificate, next.Certificate, bytes.Equal) {
		return false, nil
	}
	w.current.Store(&next)
	w.onChange()
	return true, nil
}

// watch reloads the files until ctx ends. While they are invalid, the last valid
// certificate stays in use.
func (w *webFiles) watch(ctx context.Context, log *slog.Logger) {
	if w.certFile == "" {
		return
	}
	var lastError string
	var warned time.Time
	for ctx.Err() == nil {
		changed, err := w.load()
		leaf := w.current.Load().Leaf
		switch {
		case err == nil:
			lastError = ""
		case err.Error() != lastError:
			lastError = err.Error()
			log.Warn("cannot load the web certificate files; keeping the previous certificate", "expires", leaf.NotAfter, "err", err)
		}
		if changed {
			warned = time.Time{}
			log.Info("reloaded the web certificate", "expires", leaf.NotAfter)
		}
		if renewalOverdue(leaf) && time.Since(warned) >= webWarnInterval {
			warned = time.Now()
			log.Warn("the web certificate is about to expire: renew it, or browsers will reject it", "expires", leaf.NotAfter)
		}
		backoff.Sleep(ctx, webPollInterval)
	}
}

// renewalOverdue reports whether a certificate is in the last quarter of its lifetime.
// Certbot renews when a third is left.
func renewalOverdue(cert *x509.Certificate) bool {
	return time.Until(cert.NotAfter) < cert.NotAfter.Sub(cert.NotBefore)/4
}
