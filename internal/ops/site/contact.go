package site

import (
	"context"
	"encoding/json"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/metric"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/mesh"
)

const (
	// notePrefix and a site's name are the key of its contact among the node-local records. The
	// value is noteVersion and JSON.
	notePrefix  = "S"
	noteVersion = 1
	// saveInterval is how far a crash of this node can set a site's last contact back.
	saveInterval = 10 * time.Minute
	// reportInterval is how often a site is asked when its certificates expire.
	reportInterval = 6 * time.Hour
	reportTimeout  = 4 * time.Second
)

// A contact is what this node remembers of a site. Times are in Unix milliseconds.
type contact struct {
	Last int64 `json:"last"`
	limits

	online          bool
	saved, reported time.Time
}

// limits say how long a site can stay offline.
type limits struct {
	// Certificate is the kind of the first certificate to expire that the site cannot renew alone.
	Certificate string        `json:"certificate,omitzero"`
	Expires     int64         `json:"expires,omitzero"`
	KeySetLife  time.Duration `json:"key_set_life,omitzero"`
}

// Open loads the contacts. One that cannot be read is only unknown.
func (s *Service) Open() error {
	return s.cfg.Replicas.Host().Notes([]byte(notePrefix), func(n consensus.Note) error {
		if len(n.Value) > 0 && n.Value[0] == noteVersion {
			s.update(string(n.Key[len(notePrefix):]), func(c *contact) { _ = json.Unmarshal(n.Value[1:], c) })
		}
		return nil
	})
}

// Run records the contacts with sites until ctx ends.
func (s *Service) Run(ctx context.Context) error {
	var calls sync.WaitGroup
	defer calls.Wait()
	tick := time.NewTicker(saveInterval)
	defer tick.Stop()
	for {
		view, changed := s.cfg.Cluster.View(), s.cfg.Cluster.Changed()
		for _, site := range s.visible("") {
			if s.observe(site.Name) {
				calls.Go(func() { s.ask(ctx, site.Name) })
			}
		}
		select {
		case <-view.Next():
		case <-changed:
		case <-tick.C:
		case <-ctx.Done():
			return nil
		}
	}
}

// observe records whether a site is online, and reports whether to ask it for its limits.
func (s *Service) observe(site string) (ask bool) {
	online, save := s.link(site).Linked, false
	c := s.update(site, func(c *contact) {
		if online || c.online {
			c.Last = s.cfg.Cluster.Now().UnixMilli()
		}
		if save = online != c.online || online && time.Since(c.saved) >= saveInterval; save {
			c.saved = time.Now()
		}
		since := time.Since(c.reported)
		if ask = online && (since >= reportInterval || c.Expires == 0 && since >= 2*reportTimeout); ask {
			c.reported = time.Now()
		}
		c.online = online
	})
	if save {
		value, _ := json.Marshal(c) // no field can fail
		if err := s.cfg.Replicas.Host().Keep(consensus.Note{Key: []byte(notePrefix + site), Value: append([]byte{noteVersion}, value...)}); err != nil {
			s.cfg.Log.Warn("cannot save the last contact with a site", "site", site, "err", err)
		}
	}
	return ask
}

func (s *Service) update(site string, change func(*contact)) contact {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.contacts[site]
	change(&c)
	s.contacts[site] = c
	return c
}

func (s *Service) contact(site string) contact {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.contacts[site]
}

// link returns the nearest node that is linked to this one across a site's uplink, or the zero Member.
func (s *Service) link(site string) (nearest mesh.Member) {
	c := s.cfg.Cluster
	for _, m := range c.View().Members {
		across := m.Region == site && !c.State().IsRevoked(m.ID)
		if c.Region == site {
			across = ordinary(c.State(), m.ID)
		}
		if across && m.Linked && m.State.Here() && (!nearest.Linked || m.RTT < nearest.RTT) {
			nearest = m
		}
	}
	return nearest
}

// ask records the limits of a site, and returns its queued sends and traffic, or nil if no node answers.
func (s *Service) ask(ctx context.Context, site string) (_ *int, traffic []admin.SiteTraffic) {
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	var found limits
	queued, answered := 0, false
	for _, n := range s.cfg.Cluster.State().SiteNodes(site) {
		if !s.cfg.Cluster.Reachable(n.ID) {
			continue
		}
		if report, err := query.Call(ctx, s.cfg.Registry, n.ID, peerop.Health, admin.NoArgs{}); err == nil {
			queued, answered = queued+report.PendingSends, true
			found.add(n, report)
			traffic = addTraffic(traffic, report.Uplink)
		}
	}
	if !answered {
		return nil, nil
	}
	s.update(site, func(c *contact) { c.limits = found })
	return &queued, traffic
}

// maxTrafficKinds limits the kinds that a site's node can report.
const maxTrafficKinds = 8

func addTraffic(sum, more []admin.SiteTraffic) []admin.SiteTraffic {
	for i, t := range more[:min(len(more), maxTrafficKinds)] {
		if i == len(sum) {
			sum = append(sum, admin.SiteTraffic{Kind: t.Kind})
		}
		sum[i].Sent, sum[i].Received = sum[i].Sent+t.Sent, sum[i].Received+t.Received
	}
	return sum
}

// certificateNames describes the kinds of peerop.CertificateHealth.
var certificateNames = map[string]string{
	"node": "a node certificate", "authority": "the site's signer", "web": "the web certificate", "acme": "the web certificate",
}

// add lowers the limits to those of one node.
func (l *limits) add(n directory.Node, report peerop.HealthReport) {
	for _, cert := range report.Certificates {
		renewsAlone := cert.Kind == "node" && n.Signer
		if end := cert.NotAfter.UnixMilli(); certificateNames[cert.Kind] != "" && !renewsAlone && (l.Expires == 0 || end < l.Expires) {
			l.Certificate, l.Expires = cert.Kind, end
		}
	}
	if life, err := time.ParseDuration(report.Settings["key_set_life"]); err == nil && (l.KeySetLife == 0 || life < l.KeySetLife) {
		l.KeySetLife = life
	}
}

var metricOffline = metric.New("site_offline_seconds", "Time since this node last had a link across a site's uplink; 0 while it has one, or the site has no node.", "site")

// Collect reports the uplinks of the sites that are not removed.
func (s *Service) Collect(out metric.Sink) {
	c := s.cfg.Cluster
	for _, site := range s.visible("") {
		if site.Removed != 0 {
			continue
		}
		var offline time.Duration
		if !s.link(site.Name).Linked && len(c.State().SiteNodes(site.Name)) > 0 {
			offline = max(time.Second, c.Now().Sub(time.UnixMilli(max(s.contact(site.Name).Last, site.Added))))
		}
		out.Gauge(metricOffline, offline.Seconds(), site.Name)
	}
}
