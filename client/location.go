package client

import (
	"bytes"
	"fmt"
	"io"

	"github.com/starling-im/starling/internal/picture"
)

// maxPhotoBytes limits a photo that StripLocation holds in memory.
const maxPhotoBytes = 256 << 20

// StripLocation returns a photo without its GPS position, for [Client.Upload]. The pixels, the
// orientation and the size stay the same. It handles JPEG, PNG, WebP, HEIC, AVIF, TIFF and DNG, and
// fails if such a file exceeds 256 MiB. Any other content, including video, is returned unchanged.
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
