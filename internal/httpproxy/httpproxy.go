// Package httpproxy opens TCP connections through an HTTP proxy.
package httpproxy

import (
	"bufio"
	"context"
	"encoding/base64"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"time"
)

// Dial connects to addr through the proxy at http://[user:password@]host:port.
func Dial(ctx context.Context, proxy *url.URL, addr string) (net.Conn, error) {
	c, err := new(net.Dialer).DialContext(ctx, "tcp", proxy.Host)
	if err != nil {
		return nil, fmt.Errorf("proxy %s: %w", proxy.Host, err)
	}
	stop := context.AfterFunc(ctx, func() { _ = c.SetDeadline(time.Now()) })
	tunnel, err := connect(c, proxy, addr)
	if !stop() && err == nil {
		err = context.Cause(ctx)
	}
	if err != nil {
		_ = c.Close()
		return nil, fmt.Errorf("proxy %s: %w", proxy.Host, err)
	}
	return tunnel, nil
}

// connect asks a proxy for a tunnel to an address (RFC 9110, section 9.3.6).
func connect(c net.Conn, proxy *url.URL, addr string) (net.Conn, error) {
	request := &http.Request{Method: http.MethodConnect, URL: &url.URL{Opaque: addr}, Host: addr, Header: make(http.Header)}
	if u := proxy.User; u != nil {
		password, _ := u.Password()
		request.Header.Set("Proxy-Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(u.Username()+":"+password)))
	}
	if err := request.Write(c); err != nil {
		return nil, err
	}
	r := bufio.NewReaderSize(c, responseBuffer)
	answer, err := http.ReadResponse(r, request)
	if err != nil {
		return nil, err
	}
	if answer.StatusCode/100 != 2 {
		return nil, fmt.Errorf("got status %s for CONNECT %s", answer.Status, addr)
	}
	if r.Buffered() > 0 { // in SMTP, the server sends first
		return bufferedConn{c, r}, nil
	}
	return c, nil
}

// bufferedConn is a tunnel whose first bytes have arrived with the proxy's response.
type bufferedConn struct {
	net.Conn
	buffer *bufio.Reader
}

func (c bufferedConn) Read(p []byte) (int, error) { return c.buffer.Read(p) }

// responseBuffer is the size in bytes of the buffer for the proxy's response.
const responseBuffer = 4 << 10
