package messenger

import (
	"encoding/base64"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
)

const (
	// One in pushSampling devices is timed, because decrypting a push is expensive.
	// Up to a fixed rate of maxUnsampledRate all are, or a short run would have too few for a p99.
	pushSampling, maxUnsampledRate = 8, 50
	// maxTimedPushMembers is the largest group that pushes every message in all releases.
	maxTimedPushMembers = 100
	maxPushBytes        = 4096
)

// timedDevices maps user IDs and then room IDs to receivers.
type timedDevices map[string]map[string]*receiver

// addDevices spreads the devices evenly over a community. Those of connected users are not timed,
// because nodes delay their pushes.
func (r *run) addDevices(c *population) {
	sampled := r.Rate == 0 || r.Rate > maxUnsampledRate
	var owners []*user
	timed := timedDevices{}
	for i := range r.Devices {
		n := int(int64(i) * int64(r.Users) / int64(r.Devices))
		u := c.users[n]
		owners = append(owners, u)
		if n < r.Connected || sampled && i%pushSampling != 0 {
			continue
		}
		timed[u.id] = map[string]*receiver{}
		for _, rm := range u.rooms {
			if len(rm.members) <= maxTimedPushMembers && r.isLive(rm) {
				timed[u.id][rm.id] = rm.addReceiver(pathPush, u)
			}
		}
	}
	r.registerDevices(owners, timed)
}

// registerDevices starts a mock Web Push service, and gives each user a device there.
func (r *run) registerDevices(owners []*user, timed timedDevices) {
	key, err := newDeviceKey()
	if r.failed("create a device key", err) {
		return
	}
	listener, err := r.listenForPushes()
	if r.failed("start the mock push service", err) {
		return
	}
	server := &http.Server{Handler: r.pushHandler(key, timed), ReadHeaderTimeout: time.Minute}
	r.workers.Go(func() { r.failed("serve pushes", server.Serve(listener)) })
	r.workers.Go(func() {
		<-r.ctx.Done()
		_ = server.Close()
	})
	encode := base64.RawURLEncoding.EncodeToString
	r.forEach(owners, func(_ int, u *user, backend *client.Client) {
		_, err := admin.RegisterPush.Call(r.ctx, backend, admin.RegisterPushArgs{User: u.id, Device: "bench", Registration: client.PushRegistration{
			Provider: "webpush", Address: "http://" + listener.Addr().String() + "/" + u.id,
			P256dh: encode(key.private.PublicKey().Bytes()), Auth: encode(key.auth),
		}})
		r.failed("register a push device", err)
	})
}

func (r *run) listenForPushes() (net.Listener, error) {
	if r.NodeAddr == "" {
		return net.Listen("tcp", "127.0.0.1:0")
	}
	route, err := net.Dial("udp", r.NodeAddr) // sends nothing
	if err != nil {
		return nil, err
	}
	defer route.Close()
	host, _, _ := net.SplitHostPort(route.LocalAddr().String())
	return net.Listen("tcp", net.JoinHostPort(host, "0"))
}

func (r *run) pushHandler(key deviceKey, timed timedDevices) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /{user}", func(w http.ResponseWriter, req *http.Request) {
		r.pushes.Add(1)
		if rooms := timed[req.PathValue("user")]; rooms != nil {
			body, err := io.ReadAll(io.LimitReader(req.Body, maxPushBytes))
			if err != nil { // the node gave up, and will retry
				return
			}
			if n, err := key.decrypt(body); !r.failed("decrypt a push", err) {
				rooms[n.Room].record(n.Seq, r.now())
			}
		}
		w.WriteHeader(http.StatusCreated)
	})
	return mux
}
