// Package textfile reads the text files that users write: keys, tokens, certificates, word
// lists, configuration and message history.
//
// It accepts UTF-8 with or without a byte order mark (BOM), UTF-16 with a BOM, any line ending,
// and gzip around any of these. Callers get UTF-8 with "\n" line endings and no BOM. Any other
// encoding is an [*EncodingError], because a guessed encoding would change names and keys silently.
package textfile

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
)

const (
	// MaxBytes limits a file that is read into memory. [NewReader] has no limit.
	MaxBytes = 16 << 20

	bufferBytes = 64 << 10
	gzipMagic   = "\x1f\x8b"
)

// NewReader returns the text of r as a stream. Errors contain name, which is usually a path.
// A read returns all the text before an encoding error, and then the error.
func NewReader(name string, r io.Reader) (io.Reader, error) {
	in := bufio.NewReaderSize(r, bufferBytes)
	if hasPrefix(in, gzipMagic) {
		z, err := gzip.NewReader(in)
		if err != nil {
			return nil, fmt.Errorf("%s is not a valid gzip file: its header is damaged", name)
		}
		in = bufio.NewReaderSize(gzipReader{name, z}, bufferBytes)
	}
	for _, format := range otherFormats {
		if hasPrefix(in, format.magic) {
			return nil, &EncodingError{File: name, Line: 1, Found: format.name, Advice: format.advice}
		}
	}
	return &reader{name: name, in: bufio.NewReaderSize(Transcode(in), bufferBytes), line: 1}, nil
}

// gzipReader explains the errors of a damaged gzip stream.
type gzipReader struct {
	name string
	z    *gzip.Reader
}

func (g gzipReader) Read(p []byte) (int, error) {
	n, err := g.z.Read(p)
	var pathErr *os.PathError
	switch {
	case err == nil, err == io.EOF, errors.As(err, &pathErr):
	case errors.Is(err, io.ErrUnexpectedEOF):
		err = fmt.Errorf("%s: the compressed file is truncated", g.name)
	default:
		err = fmt.Errorf("%s: the compressed file is damaged", g.name)
	}
	return n, err
}

// Open opens a file for [NewReader]. Unlike [os.Open], it rejects a folder.
func Open(path string) (*os.File, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	if info, err := f.Stat(); err == nil && info.IsDir() {
		_ = f.Close()
		return nil, fmt.Errorf("%s is a folder, not a file", path)
	}
	return f, nil
}

// Read returns the text of a file. If the file does not exist, the error wraps fs.ErrNotExist.
func Read(path string) ([]byte, error) {
	data, err := readRaw(path)
	if err != nil {
		return nil, err
	}
	return Decode(path, data)
}

// Decode is [Read] for data that is not in a file, such as the output of a program.
func Decode(name string, data []byte) ([]byte, error) {
	r, err := NewReader(name, bytes.NewReader(data))
	if err != nil {
		return nil, err
	}
	return readAll(name, r)
}

// Lines returns the lines of a file that are not blank, without surrounding white space.
func Lines(path string) ([]string, error) {
	text, err := Read(path)
	var lines []string
	for line := range strings.Lines(string(text)) {
		if line = strings.TrimSpace(line); line != "" {
			lines = append(lines, line)
		}
	}
	return lines, err
}

// ReadPEM returns the text of a PEM file, without blank lines and indentation. Text outside the
// PEM blocks can have any encoding: OpenSSL writes names there, and parsers ignore them.
func ReadPEM(path string) ([]byte, error) {
	data, err := readRaw(path)
	if err != nil {
		return nil, err
	}
	if bytes.Contains(data, []byte("-----BEGIN ")) {
		data = bytes.ToValidUTF8(data, []byte("?"))
	} else if bytes.HasPrefix(data, []byte{0x30, 0x81}) || bytes.HasPrefix(data, []byte{0x30, 0x82}) {
		return nil, &EncodingError{File: path, Line: 1, Found: "binary DER or PKCS #12 data", Advice: "convert the file to PEM"}
	}
	text, err := Decode(path, data)
	var pem []byte
	for line := range bytes.Lines(text) {
		if line = bytes.TrimSpace(line); len(line) > 0 {
			pem = append(append(pem, line...), '\n')
		}
	}
	return pem, err
}

// LoadX509KeyPair is [tls.LoadX509KeyPair] with [ReadPEM].
func LoadX509KeyPair(certFile, keyFile string) (tls.Certificate, error) {
	cert, err := ReadPEM(certFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := ReadPEM(keyFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}

func readRaw(path string) ([]byte, error) {
	f, err := Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return readAll(path, f)
}

func readAll(name string, r io.Reader) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, MaxBytes+1))
	if err != nil {
		return nil, err
	}
	if len(data) > MaxBytes {
		return nil, fmt.Errorf("%s is larger than %d MiB", name, MaxBytes>>20)
	}
	return data, nil
}
