package deploy

import (
	"bytes"
	"compress/flate"
	"crypto/sha256"
	"fmt"
	"io"

	"github.com/starling-im/starling/internal/feature/function/sandbox"
	"github.com/starling-im/starling/internal/peerop"
)

func hashOf(data []byte) string { return fmt.Sprintf("%x", sha256.Sum256(data)) }

func compress(code []byte) []byte {
	var packed bytes.Buffer
	w, _ := flate.NewWriter(&packed, flate.DefaultCompression) // the level is valid
	_, _ = w.Write(code)                                       // a Buffer cannot fail
	_ = w.Close()
	return packed.Bytes()
}

// decompress returns the code in a stored value. It never produces more than the declared size.
func decompress(value []byte, want peerop.FunctionCode) ([]byte, error) {
	if want.Bytes < 0 || want.Bytes > sandbox.MaxModuleBytes {
		return nil, fmt.Errorf("the stored code %s has %d bytes, but the limit is %d", want.Value, want.Bytes, sandbox.MaxModuleBytes)
	}
	code := make([]byte, want.Bytes)
	if _, err := io.ReadFull(flate.NewReader(bytes.NewReader(value)), code); err != nil || hashOf(code) != want.Hash {
		return nil, fmt.Errorf("the stored code %s is damaged: delete the function and deploy it again", want.Value)
	}
	return code, nil
}

// module returns a module that loads its code from this node's disk.
func (s *Service) module(app string, code peerop.FunctionCode) sandbox.Module {
	return sandbox.Module{Kind: sandbox.Kind(code.Kind), Hash: code.Hash, Load: func() ([]byte, error) {
		value, _, err := s.cfg.Store.Get(app, code.Value)
		if err != nil {
			return nil, err
		}
		return decompress(value, code)
	}}
}
