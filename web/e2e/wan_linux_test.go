package e2e

import (
	"encoding/binary"
	"encoding/csv"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
	"unsafe"
)

const (
	// testHost is the test's own address in a wan. It has no delay to any network.
	testHost = "10.64.0.1"
	// hostsPerNetwork is the number of addresses in each network.
	hostsPerNetwork = 3
	// maxPacketsInFlight limits each direction between two networks. Further packets are lost.
	maxPacketsInFlight = 4096
)

// wanNetwork is a network namespace with the addresses 10.64.N.*. The test carries its packets
// through a TUN device, because not all kernels have netem.
type wanNetwork struct {
	number int
	region string
	pid    int // of a process in the namespace
	device *os.File
	// cutOff silently drops all packets from and to other networks.
	cutOff atomic.Bool
}

// startWAN returns a network in each of the regions, with the measured round trips between them.
// It needs ownNetwork.
func startWAN(t *testing.T, regions ...string) []*wanNetwork {
	t.Helper()
	networks := []*wanNetwork{{pid: os.Getpid()}}
	for _, region := range regions {
		networks = append(networks, &wanNetwork{number: len(networks), region: region, pid: newNamespace(t)})
	}
	for _, n := range networks {
		name := fmt.Sprint("wan", n.number)
		n.device = openTUN(t, name)
		shell(t, fmt.Sprintf(`ip link set %[1]s netns %[2]d
			nsenter -n -t %[2]d sh -ec 'ip link set lo up; ip link set %[1]s addrgenmode none; ip link set %[1]s up txqueuelen %[3]d
				for i in $(seq %[4]d); do ip address add 10.64.%[5]d.$i/16 dev %[1]s; done'`, name, n.pid, maxPacketsInFlight, hostsPerNetwork, n.number))
	}
	for _, from := range networks {
		var lines []chan packet
		for _, to := range networks {
			line := make(chan packet, maxPacketsInFlight)
			lines = append(lines, line)
			go to.receive(line, measuredRTT(t, from.region, to.region)/2)
		}
		go from.send(lines)
	}
	return networks[1:]
}

func (n *wanNetwork) host(i int) string { return fmt.Sprintf("10.64.%d.%d", n.number, i) }

type packet struct {
	data []byte
	sent time.Time
}

// send puts each IPv4 packet on the line to its network, until the device is closed.
func (n *wanNetwork) send(lines []chan packet) {
	const networkOffset = 18 // of the destination's third byte
	for _, line := range lines {
		defer close(line)
	}
	for buffer := make([]byte, 1<<16); ; {
		size, err := n.device.Read(buffer)
		if err != nil {
			return
		}
		if to := int(buffer[networkOffset]); buffer[0]>>4 == 4 && to < len(lines) && !n.cutOff.Load() {
			select {
			case lines[to] <- packet{slices.Clone(buffer[:size]), time.Now()}:
			default:
			}
		}
	}
}

func (n *wanNetwork) receive(line <-chan packet, delay time.Duration) {
	for p := range line {
		if <-time.After(delay - time.Since(p.sent)); !n.cutOff.Load() {
			_, _ = n.device.Write(p.data) // a failure is a lost packet
		}
	}
}

func openTUN(t *testing.T, name string) *os.File {
	t.Helper()
	fd, err := syscall.Open("/dev/net/tun", syscall.O_RDWR|syscall.O_CLOEXEC|syscall.O_NONBLOCK, 0)
	if err != nil {
		t.Fatalf("cannot open /dev/net/tun: %v", err)
	}
	var request [40]byte // struct ifreq
	copy(request[:], name)
	binary.NativeEndian.PutUint16(request[syscall.IFNAMSIZ:], syscall.IFF_TUN|syscall.IFF_NO_PI)
	if _, _, errno := syscall.Syscall(syscall.SYS_IOCTL, uintptr(fd), syscall.TUNSETIFF, uintptr(unsafe.Pointer(&request))); errno != 0 {
		t.Fatalf("cannot create %s: %v", name, errno)
	}
	device := os.NewFile(uintptr(fd), name)
	t.Cleanup(func() { _ = device.Close() })
	return device
}

// measuredRTT reads the table of package geo. It is 0 for the test's own network, which has no region.
func measuredRTT(t *testing.T, from, to string) time.Duration {
	t.Helper()
	if from == "" || to == "" {
		return 0
	}
	file, err := os.Open("../../geo/data/rtt_ms.csv")
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	reader := csv.NewReader(file)
	reader.Comment = '#'
	rows, err := reader.ReadAll()
	if err != nil {
		t.Fatal(err)
	}
	row, column := slices.IndexFunc(rows, func(row []string) bool { return row[0] == from }), slices.Index(rows[0], to)
	if row < 0 || column < 0 {
		t.Fatalf("no round trip from %s to %s was measured", from, to)
	}
	rtt, err := time.ParseDuration(rows[row][column] + "ms")
	if err != nil {
		t.Fatal(err)
	}
	return rtt
}

// enter makes a command run in the network.
func (n *wanNetwork) enter(cmd *exec.Cmd) { enterNamespace(n.pid, cmd) }
