package files

import (
	"mime"
	"net/http"
	"strconv"

	"github.com/starling-im/starling/wire"
)

const (
	// overrideHeader replaces the method of a request, for clients that cannot send PATCH.
	overrideHeader = "X-HTTP-Method-Override"
	// patchType is the Content-Type of a PATCH request.
	patchType = "application/offset+octet-stream"
)

// statusError is an error for which tus prescribes the HTTP status.
type statusError struct {
	error
	status int
}

func (e statusError) Unwrap() error { return e.error }

// checkUploadRequest applies the method override and checks a request against the core
// of tus. Plain HTTP clients may omit Tus-Resumable and Content-Type.
func checkUploadRequest(w http.ResponseWriter, r *http.Request) error {
	if method := r.Header.Get(overrideHeader); method != "" {
		r.Method = method
	}
	if v := r.Header.Get(tusHeader); v != "" && v != tusVersion {
		w.Header().Set("Tus-Version", tusVersion)
		return statusError{wire.Errorf(wire.CodeBadRequest, "unsupported tus version %q: must be %s", v, tusVersion), http.StatusPreconditionFailed}
	}
	switch r.Method {
	case http.MethodHead, http.MethodPut:
		return nil
	case http.MethodPatch:
		return checkPatch(r.Header)
	}
	w.Header().Set("Allow", "HEAD, OPTIONS, PATCH, PUT")
	return badMethod(r)
}

func checkPatch(h http.Header) error {
	given := h.Get("Content-Type")
	if kind, _, _ := mime.ParseMediaType(given); given != "" && kind != patchType {
		return statusError{wire.Errorf(wire.CodeBadRequest, "invalid Content-Type %q for PATCH: must be %s", given, patchType), http.StatusUnsupportedMediaType}
	}
	if _, err := strconv.ParseUint(h.Get(offsetName), 10, 63); err != nil {
		return wire.Errorf(wire.CodeBadRequest, "invalid %s %q: must be a number of bytes", offsetName, h.Get(offsetName))
	}
	return nil
}
