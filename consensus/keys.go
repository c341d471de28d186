package consensus

import "encoding/binary"

// key returns the key of a group's record in a table.
func key(table byte, group uint32, rest string) []byte {
	k := make([]byte, 0, 5+len(rest))
	k = append(k, table)
	k = binary.BigEndian.AppendUint32(k, group)
	return append(k, rest...)
}

// tableEnd returns the first key after those of a group in a table.
func tableEnd(table byte, group uint32) []byte {
	if group == 1<<32-1 {
		return []byte{table + 1}
	}
	return key(table, group+1, "")
}
