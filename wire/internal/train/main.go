// Command train builds a zstd dictionary for node links from recorded chat:
//
//	go run ./wire/internal/train -id 32769 FOLDER wire/dictionaries/32769
//
// FOLDER has chat/chat_irc.jsonl.gz and chat/text_multilang.jsonl.gz, in the formats
// that `edge-node replay` reads. Never retrain a released dictionary
// under the same ID: nodes could not decode each other's frames.
package main

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"

	"github.com/klauspost/compress/dict"
	"github.com/klauspost/compress/zstd"

	"github.com/starling-im/starling/wire"
	"github.com/starling-im/starling/wire/internal/linkframes"
)

// sampleBytes is the size of the training sample for each kind of frame.
const sampleBytes = 1 << 20

func main() {
	id := flag.Uint("id", 32769, "of the dictionary; 32768 to 2^31-1 are free for private use")
	size := flag.Int("bytes", 16<<10, "of its content")
	flag.Parse()
	if flag.NArg() != 2 {
		fmt.Fprintln(os.Stderr, "usage: train [-id N] [-bytes N] FOLDER FILE")
		os.Exit(2)
	}
	if err := train(flag.Arg(0), flag.Arg(1), uint32(*id), *size); err != nil {
		fmt.Fprintln(os.Stderr, "train:", err)
		os.Exit(1)
	}
}

func train(folder, file string, id uint32, size int) error {
	sets, err := linkframes.Split(folder)
	if err != nil {
		return err
	}
	rng := rand.New(rand.NewPCG(1, 1))
	var samples [][]byte
	for _, part := range []struct {
		records []linkframes.Record
		bytes   int
	}{{sets.Train, sampleBytes}, {sets.TrainDialogues, sampleBytes / 6}} {
		for _, frames := range kinds(linkframes.Messages(part.records)) {
			samples = append(samples, pick(frames, part.bytes, rng)...)
		}
	}
	b, err := dict.BuildZstdDict(samples, dict.Options{
		MaxDictSize: size, HashBytes: 6, ZstdDictID: id, ZstdDictCompat: true, ZstdLevel: zstd.SpeedFastest,
	})
	if err != nil {
		return err
	}
	fmt.Printf("dictionary %d: %d bytes, from %d frames\n", id, len(b), len(samples))
	return os.WriteFile(file, b, 0o644)
}

// kinds returns payloads of the most common frames between nodes, grouped by kind.
func kinds(messages []linkframes.Message) [][][]byte {
	var events, proposals, appends [][]byte
	for _, n := range []int{1, 10} {
		for _, e := range linkframes.Events(messages, n) {
			events = append(events, linkframes.Payload(wire.AppendRun(nil, 7, wire.Run(e))))
		}
		for _, a := range linkframes.Appends(messages, n) {
			appends = append(appends, linkframes.Payload(wire.AppendMessage(nil, a)))
		}
	}
	for _, p := range linkframes.Proposals(messages) {
		proposals = append(proposals, linkframes.Payload(wire.AppendMessage(nil, p)))
	}
	return [][][]byte{events, proposals, appends}
}

// pick returns a random sample of frames, up to the given total size.
func pick(frames [][]byte, bytes int, rng *rand.Rand) (picked [][]byte) {
	for _, i := range rng.Perm(len(frames)) {
		if bytes -= len(frames[i]); bytes < 0 {
			break
		}
		picked = append(picked, frames[i])
	}
	return picked
}
