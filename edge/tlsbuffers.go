package edge

import (
	"bytes"
	"crypto/tls"
	"reflect"
)

// maxIdleTLSBuffer is the largest input buffer that an idle TLS connection keeps, in bytes. It holds a ping.
const maxIdleTLSBuffer = 1 << 10

// tlsBufferFields are the indexes of the input buffers of a tls.Conn. They grow to 4 KiB in the handshake
// and to 32 KiB with one large message, and crypto/tls has no way to shrink them. If a release of Go
// changes these private fields, the buffers are left alone, and TestIdleTLSBuffersAreFreed fails.
var tlsBufferFields = func() (indexes []int) {
	for _, name := range []string{"rawInput", "hand"} {
		f, ok := reflect.TypeFor[tls.Conn]().FieldByName(name)
		if ok && f.Type == reflect.TypeFor[bytes.Buffer]() {
			indexes = append(indexes, f.Index[0])
		}
	}
	return indexes
}()

func tlsBuffer(c *tls.Conn, field int) *bytes.Buffer {
	return (*bytes.Buffer)(reflect.ValueOf(c).Elem().Field(field).Addr().UnsafePointer())
}

// freeTLSBuffers drops the large input buffers of c that are empty. Only Read uses them after the
// handshake, so the caller must be the only reader.
func freeTLSBuffers(c *tls.Conn) {
	for _, field := range tlsBufferFields {
		if b := tlsBuffer(c, field); b.Len() == 0 && b.Cap() > maxIdleTLSBuffer {
			*b = bytes.Buffer{}
		}
	}
}
