package evidence

import (
	"slices"
	"testing"
)

func TestSamples(t *testing.T) {
	if got := Samples(2, 5); !slices.Equal(got, []uint64{3, 4, 5}) {
		t.Errorf("a small room's samples are %v", got)
	}
	for _, head := range []uint64{200, 5000, 1 << 30} {
		seqs, odd, kept := Samples(100, head), 0, 0
		for _, seq := range seqs {
			odd += int(seq % 2)
			if slices.Contains(Samples(101, head+1), seq) {
				kept++
			}
		}
		if n := len(seqs); n < maxSamples/2-2 || n > maxSamples+1 || seqs[0] <= 100 || seqs[n-1] > head {
			t.Errorf("head %d: the samples are %v", head, seqs)
		}
		if 4*odd < len(seqs) || 4*odd > 3*len(seqs) || kept < len(seqs)-2 {
			t.Errorf("head %d: of %d samples, %d are odd and %d stay after an event", head, len(seqs), odd, kept)
		}
	}
}

func TestMembersCountUntilThereAreMessages(t *testing.T) {
	users, participants := Weigh([]string{"ann", "ann"}, []string{"ann", "bo"})
	if !slices.Equal(users, []string{"ann", "bo"}) || participants[0].Weight != 9 || participants[1].Weight != 7 || participants[1].Writes {
		t.Errorf("%v: %+v", users, participants)
	}
	if users, _ = Weigh(slices.Repeat([]string{"ann"}, minSamples), []string{"bo"}); len(users) != 1 {
		t.Errorf("a busy room is placed by %v", users)
	}
}
