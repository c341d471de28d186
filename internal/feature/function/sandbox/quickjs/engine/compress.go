//go:build ignore

// Command engine compresses its standard input with Zstandard. .ci/engine runs it.
package main

import (
	"io"
	"log"
	"os"

	"github.com/klauspost/compress/zstd"
)

func main() {
	data, err := io.ReadAll(os.Stdin)
	if err != nil {
		log.Fatal(err)
	}
	encoder, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedBestCompression))
	if err != nil {
		log.Fatal(err)
	}
	if _, err := os.Stdout.Write(encoder.EncodeAll(data, nil)); err != nil {
		log.Fatal(err)
	}
}
