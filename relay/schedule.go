package relay

// schedule is a min-heap of subjects by their next flush time.
type schedule []*subjectState

func (s schedule) Len() int           { return len(s) }
func (s schedule) Less(i, k int) bool { return s[i].at.Before(s[k].at) }
func (s schedule) Swap(i, k int) {
	s[i], s[k] = s[k], s[i]
	s[i].index, s[k].index = i, k
}

// Push and Pop implement heap.Interface.
func (s *schedule) Push(g any) {
	g.(*subjectState).index = len(*s)
	*s = append(*s, g.(*subjectState))
}

func (s *schedule) Pop() any {
	last := (*s)[len(*s)-1]
	(*s)[len(*s)-1] = nil
	*s = (*s)[:len(*s)-1]
	return last
}
