package cluster

// Recovered reports whether the directory was ever recovered from the loss of its quorum, so that it
// may lack changes that groups and files reflect.
func (c Copy) Recovered() bool { return c.Epoch > 1 }
