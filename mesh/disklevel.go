package mesh

// The disk level takes the three highest bits of a meta's flags.
const diskLevelShift, maxDiskLevel = 5, 7

// SetDiskLevel announces how short of disk space this node is, from 0 (not at all) to 7. It returns
// before gossip has spread the change.
func (m *Mesh) SetDiskLevel(level uint8) {
	level = min(level, maxDiskLevel)
	m.gossip.updateMeta(func(self *meta) { self.flags = self.flags&^(maxDiskLevel<<diskLevelShift) | level<<diskLevelShift })
	t := m.table
	t.mu.Lock()
	defer t.mu.Unlock()
	t.all[t.self].DiskLevel = level
	t.publish()
}
