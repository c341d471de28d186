package wire

import (
	"errors"
	"sync"

	"github.com/klauspost/compress/zstd"
)

// There is one encoder per dictionary and one without. They and the decoder are safe for concurrent
// use and keep no state between frames, so a lost frame cannot corrupt the next, and no frame leaks
// data of another. They are fully initialized at startup, so that they belong to no test's synctest
// bubble.
var (
	encoders = newEncoders()
	decoder  = newDecoder()
)

func newEncoders() map[Dictionary]*zstd.Encoder {
	all := map[Dictionary]*zstd.Encoder{0: newEncoder()}
	for _, d := range dictionaries {
		all[idOf(d)] = newEncoder(zstd.WithEncoderDict(d))
	}
	return all
}

func newEncoder(more ...zstd.EOption) *zstd.Encoder {
	e, err := zstd.NewWriter(nil, append(more, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(2),
		zstd.WithWindowSize(128<<10), zstd.WithEncoderCRC(false))...)
	if err != nil {
		panic("wire: zstd encoder: " + err.Error()) // only if the options above or a dictionary are wrong
	}
	e.EncodeAll(nil, nil)
	return e
}

func newDecoder() *zstd.Decoder {
	d, err := zstd.NewReader(nil, zstd.WithDecoderMaxMemory(NodeFrame), zstd.WithDecoderMaxWindow(ZstdWindow),
		zstd.WithDecoderConcurrency(1), zstd.WithDecoderDicts(dictionaries...))
	if err != nil {
		panic("wire: zstd decoder: " + err.Error())
	}
	return d
}

// scratch pools the buffers that hold a frame while it is compressed.
var scratch = sync.Pool{New: func() any { return new([]byte) }}

// maxScratchBytes is the largest buffer kept, in bytes.
const maxScratchBytes = 256 << 10

// pack compresses the one frame that dst holds from start on, if that makes it smaller.
func pack(dst []byte, start int, d Dictionary) []byte {
	n := len(dst) - start - headerLen
	buf := scratch.Get().(*[]byte)
	plain := append((*buf)[:0], dst[start:]...)
	dst = encoders[d].EncodeAll(plain[headerLen:], dst[:start+headerLen])
	if packed := len(dst) - start - headerLen; packed < n {
		appendHeader(dst[:start], flagZstd, packed)
	} else {
		dst = append(dst[:start], plain...)
	}
	if cap(plain) <= maxScratchBytes {
		*buf = plain
		scratch.Put(buf)
	}
	return dst
}

// decompress decodes one zstd frame to at most NodeFrame bytes. It rejects a frame that declares or
// contains more without allocating that much.
func decompress(packed []byte) ([]byte, error) {
	payload, err := decoder.DecodeAll(packed, nil)
	switch {
	case errors.Is(err, zstd.ErrDecoderSizeExceeded), errors.Is(err, zstd.ErrWindowSizeExceeded):
		return nil, TooLarge("decompressed frame", 0, NodeFrame)
	case errors.Is(err, zstd.ErrUnknownDictionary):
		var h zstd.Header
		_ = h.Decode(packed)
		return nil, Errorf(CodeProtocol, "frame compressed with unknown dictionary %d; supported: %v", h.DictionaryID, Dictionaries())
	case err != nil:
		return nil, Errorf(CodeProtocol, "frame cannot be decompressed: %v", err)
	}
	return payload, nil
}
