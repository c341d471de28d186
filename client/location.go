package client

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/starling-im/starling/internal/picture"
)

// maxPhotoBytes limits a photo that StripLocation holds in memory.
const maxPhotoBytes = 256 << 20

// StripLocation returns a photo or video without its GPS position, for [Client.Upload]. The pixels,
// the orientation and the size stay the same. It handles JPEG, PNG, WebP, HEIC, AVIF, TIFF and DNG of
// up to 256 MiB, and fails for a larger photo. MP4, QuickTime and 3GP can have any size: the result
// then reads from content. Any other content is returned unchanged.
func StripLocation(content io.ReadSeeker) (io.ReadSeeker, error) {
	size, err := content.Seek(0, io.SeekEnd)
	if err != nil {
		return nil, err
	}
	read := func(n int64) ([]byte, error) {
		data := make([]byte, n)
		_, err := content.Seek(0, io.SeekStart)
		if err == nil {
			_, err = io.ReadFull(content, data)
		}
		return data, err
	}
	switch begin, err := read(min(size, picture.SignatureBytes)); {
	case err != nil:
		return nil, err
	case picture.IsVideo(begin):
		video, err := picture.WithoutLocation(&seekingReader{content: content}, size)
		if err != nil {
			return nil, fmt.Errorf("client: cannot remove the location: %w", err)
		}
		return video, nil
	case !picture.IsPhoto(begin):
		_, err = content.Seek(0, io.SeekStart)
		return content, err
	case size > maxPhotoBytes:
		return nil, fmt.Errorf("client: cannot remove the location from a photo of %d bytes: the limit is %d MiB", size, maxPhotoBytes>>20)
	}
	photo, err := read(size)
	if err != nil {
		return nil, err
	}
	picture.StripLocation(photo)
	return bytes.NewReader(photo), nil
}

// seekingReader makes an io.ReaderAt of an io.ReadSeeker.
type seekingReader struct {
	mu      sync.Mutex
	content io.ReadSeeker
}

func (r *seekingReader) ReadAt(into []byte, at int64) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, err := r.content.Seek(at, io.SeekStart); err != nil {
		return 0, err
	}
	n, err := io.ReadFull(r.content, into)
	if errors.Is(err, io.ErrUnexpectedEOF) {
		err = io.EOF
	}
	return n, err
}
