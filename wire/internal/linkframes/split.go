package linkframes

import (
	"fmt"
	"hash/fnv"
	"path/filepath"
)

// Sets is recorded chat, split into training and test sets for a dictionary.
type Sets struct {
	Train, TrainDialogues []Record
	// The test sets: Later has newer records of the training rooms, Others has different rooms, and
	// Dialogues has different dialogues in the training languages.
	Later, Others, Dialogues []Record
}

// trained are the rooms whose licence lets parts of them be shipped: public domain
// (and CC BY for its collection), CC BY, MIT.
var trained = map[string]bool{"#ubuntu": true, "#duraspace": true, "gitter/gitter": true}

// Percentiles of a training room's records: trainFrom to trainTo are for training, and laterFrom
// onward for testing. The first records are reserved for the sample that ships with the tests.
const (
	trainFrom = 5
	trainTo   = 60
	laterFrom = 70
)

// dialogueBlock is the number of consecutive dialogue records that go into the same set.
const dialogueBlock = 500

// Split reads the chat in a folder, chat/chat_irc.jsonl.gz and
// chat/text_multilang.jsonl.gz.
func Split(folder string) (*Sets, error) {
	records, err := ReadFile(filepath.Join(folder, "chat", "chat_irc.jsonl.gz"))
	if err != nil {
		return nil, err
	}
	dialogues, err := ReadFile(filepath.Join(folder, "chat", "text_multilang.jsonl.gz"))
	if err != nil {
		return nil, err
	}
	size, position := map[string]int{}, map[string]int{}
	for _, r := range records {
		size[r.Room]++
	}
	s := new(Sets)
	for _, r := range records {
		at := 100 * position[r.Room] / size[r.Room]
		position[r.Room]++
		switch {
		case !trained[r.Room]:
			s.Others = append(s.Others, r)
		case at >= trainFrom && at < trainTo:
			s.Train = append(s.Train, pseudonymize(r))
		case at >= laterFrom:
			s.Later = append(s.Later, r)
		}
	}
	for i, r := range dialogues {
		if i/dialogueBlock%2 == 0 {
			s.TrainDialogues = append(s.TrainDialogues, pseudonymize(r))
		} else {
			s.Dialogues = append(s.Dialogues, r)
		}
	}
	return s, nil
}

// pseudonymize replaces the sender's name with a hash, to keep it out of the dictionary.
func pseudonymize(r Record) Record {
	h := fnv.New32a()
	h.Write([]byte(r.From))
	r.From = fmt.Sprintf("%07x", h.Sum32()>>4)
	return r
}
