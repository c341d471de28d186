package pki

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/starling-im/starling/internal/atomicfile"
	"github.com/starling-im/starling/mesh"
)

// refusedFile marks the data folder of a process that was refused as a clone. Otherwise a supervisor
// would restart the clone until the original is down, and it would take over with its stale data.
const refusedFile = "refused-as-clone"

// CheckNotRefused returns mesh.ErrSameNode if RecordRefusal has marked a data folder.
func CheckNotRefused(dataDir string) error {
	if _, err := os.Stat(filepath.Join(dataDir, refusedFile)); err != nil {
		return nil
	}
	return withCloneAdvice(dataDir, fmt.Errorf("%w: this data folder was refused earlier", mesh.ErrSameNode))
}

// RecordRefusal marks a data folder if its node has stopped with mesh.ErrSameNode. It returns the
// error to report.
func RecordRefusal(dataDir string, cause error) error {
	if !errors.Is(cause, mesh.ErrSameNode) {
		return cause
	}
	return errors.Join(withCloneAdvice(dataDir, cause), atomicfile.WriteSync(filepath.Join(dataDir, refusedFile), fmt.Appendln(nil, cause)))
}

func withCloneAdvice(dataDir string, err error) error {
	return fmt.Errorf("%w; if this machine is a clone, move its data folder aside and join with a new token; to run the node here, stop the other process and delete %s", err, filepath.Join(dataDir, refusedFile))
}

// lastRunFile, in the data folder, holds mesh.Config.LastRun.
const lastRunFile = "last-run"

// LastRun returns the record of the last process that used a data folder, or "".
func LastRun(dataDir string) string {
	text, _ := os.ReadFile(filepath.Join(dataDir, lastRunFile)) // without it, a clone is refused but not stopped
	return string(text)
}

func (m *Manager) recordRun() {
	if err := atomicfile.Write(filepath.Join(m.cfg.DataDir, lastRunFile), []byte(m.cfg.Mesh().RunRecord())); err != nil {
		m.log.Warn("cannot write "+lastRunFile, "err", err)
	}
}
