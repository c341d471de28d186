package predict

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"slices"
	"time"

	"github.com/starling-im/starling/api/admin"
)

// The indexes of the series, in the order of admin.LoadSeries. They are stored.
const (
	sessions = iota
	messages
	deliveries
	cpu
	memory
	disk
	seriesCount
)

// A slot is a time in units of admin.LoadStep since the Unix epoch.
const (
	slotSeconds = int64(admin.LoadStep / time.Second)
	slotsPerDay = int64(24 * time.Hour / admin.LoadStep)
	keptSlots   = int64(admin.LoadRetention / admin.LoadStep)
)

func slotOf(t time.Time) int64     { return t.Unix() / slotSeconds }
func timeOf(slot int64) time.Time  { return time.Unix(slot*slotSeconds, 0) }
func isMissing(value float32) bool { return math.IsNaN(float64(value)) }
func isLoad(value float32) bool    { return value >= 0 && value <= math.MaxFloat32 }
func seriesName(series int) string { return admin.LoadSeries()[series] }
func gap(slots int64) []float32    { return slices.Repeat([]float32{missing}, int(slots)) }

// missing stands for a sample that does not exist.
var missing = float32(math.NaN())

// A record is the unit of storage and replication, and never changes once it is in
// a history. It holds either all series as measured on one UTC day, or one series
// as imported by the operator.
type record struct {
	id       uint32      // the index of an imported series, otherwise days since the Unix epoch
	imported int64       // when, in Unix milliseconds
	first    int64       // the slot of each column's first value
	columns  [][]float32 // one per series, or one if imported
	checksum uint32      // of the encoding; set by history.merge
}

// newDay returns a record with only the given totals, one per series.
func newDay(slot int64, totals []float32) *record {
	r := &record{id: uint32(slot / slotsPerDay), first: slot - slot%slotsPerDay}
	for _, total := range totals {
		column := gap(slotsPerDay)
		column[slot-r.first] = total
		r.columns = append(r.columns, column)
	}
	return r
}

func (r *record) isImport() bool { return r.id < seriesCount }

// current reports whether a record can hold samples of the retention period.
// Tomorrow's counts too, because clocks differ around midnight.
func (r *record) current(now int64) bool {
	day := int64(r.id)
	if r.isImport() {
		day = slotOf(time.UnixMilli(r.imported)) / slotsPerDay
	}
	return day >= (now-keptSlots)/slotsPerDay && day <= now/slotsPerDay+1
}

// at returns the value of a column in a slot. r may be nil.
func (r *record) at(column int, slot int64) float32 {
	if r == nil || slot < r.first || slot-r.first >= int64(len(r.columns[column])) {
		return missing
	}
	return r.columns[column][slot-r.first]
}

// formatVersion is the first byte of an encoded record. It is followed by the
// import time, the first slot and the columns. A column is a list of runs, each
// with its length, the number of missing values before it, and its values as
// big-endian 32-bit floats; a length of 0 ends the list. Integers are varints.
const formatVersion = 1

func (r *record) encode() []byte {
	data := binary.AppendUvarint([]byte{formatVersion}, uint64(r.imported))
	data = binary.AppendUvarint(data, uint64(r.first))
	for _, rest := range r.columns {
		for {
			skip := slices.IndexFunc(rest, isLoad)
			if skip < 0 {
				break
			}
			rest = rest[skip:]
			length := slices.IndexFunc(rest, isMissing)
			if length < 0 {
				length = len(rest)
			}
			data = binary.AppendUvarint(binary.AppendUvarint(data, uint64(length)), uint64(skip))
			for _, value := range rest[:length] {
				data = binary.BigEndian.AppendUint32(data, math.Float32bits(value))
			}
			rest = rest[length:]
		}
		data = append(data, 0)
	}
	return data
}

func checksum(data []byte) uint32 { return crc32.ChecksumIEEE(data) }

var errDamaged = errors.New("the record is damaged")

func decode(id uint32, data []byte) (*record, error) {
	if len(data) == 0 {
		return nil, errDamaged
	}
	if data[0] != formatVersion {
		return nil, fmt.Errorf("the record has format %d, but this release reads only format %d", data[0], formatVersion)
	}
	d := decoder{rest: data[1:]}
	r := &record{id: id, imported: d.number(math.MaxInt64 / 2), first: d.number(math.MaxUint32)}
	if r.isImport() {
		r.columns = [][]float32{d.column(keptSlots)}
	} else {
		d.failed = d.failed || r.first != int64(id)*slotsPerDay || r.imported != 0
		for range seriesCount {
			column := gap(slotsPerDay)
			copy(column, d.column(slotsPerDay))
			r.columns = append(r.columns, column)
		}
	}
	if d.failed || len(d.rest) > 0 {
		return nil, errDamaged
	}
	return r, nil
}

// decoder reads the parts of a record. After a failure it returns zeros.
type decoder struct {
	rest   []byte
	failed bool
}

func (d *decoder) number(limit int64) int64 {
	n, size := binary.Uvarint(d.rest)
	if d.failed = d.failed || size <= 0 || n > uint64(limit); d.failed {
		return 0
	}
	d.rest = d.rest[size:]
	return int64(n)
}

func (d *decoder) column(limit int64) (values []float32) {
	for {
		left := limit - int64(len(values))
		length := d.number(left)
		if length == 0 {
			return values
		}
		values = append(values, gap(d.number(left-length))...)
		if d.failed = d.failed || int64(len(d.rest)) < 4*length; d.failed {
			return nil
		}
		for range length {
			value := math.Float32frombits(binary.BigEndian.Uint32(d.rest))
			d.rest, d.failed = d.rest[4:], d.failed || !isLoad(value)
			values = append(values, value)
		}
	}
}
