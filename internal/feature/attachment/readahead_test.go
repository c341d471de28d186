package attachment

import "testing"

func TestOpenedFilesAreLimited(t *testing.T) {
	var o openedFiles
	const last = maxOpenedFiles + 10
	for mark := range uint64(last + 1) {
		o.put(mark, 7)
	}
	o.put(last, 0)
	if seq, _ := o.get(last); seq != 7 || len(o.seqs) != maxOpenedFiles {
		t.Errorf("the newest of %d files has seq %d", len(o.seqs), seq)
	}
}
