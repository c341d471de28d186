package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"
)

// parallelTranscripts limits the transcripts that use one cluster at the same time.
const parallelTranscripts = 8

// firstContact runs before all transcripts. It stops a run with a broken adapter early, and loads
// the adapter's code before any token's lifetime counts.
const firstContact = `{"as": "alice", "in": "room", "do": "send", "content": "hello", "gives": {"seq": 1}}`

// A suite is what all transcripts of a run share.
type suite struct {
	options
	work, ca string
	certs    certificates
	shared   *adapter

	started, failed atomic.Int32
}

func runSuite(ctx context.Context, o options, c *cluster, work string, transcripts []*transcript) (err error) {
	start := time.Now()
	s := &suite{options: o, work: work, ca: filepath.Join(work, "ca.pem")}
	if s.certs, err = newCertificates(s.ca); err != nil {
		return err
	}
	if s.shared, err = startAdapter(s.command, s.ca); err != nil {
		return err
	}
	defer s.shared.stop()
	if err := c.cli(ctx, nil, "push", "setup", "other"); err != nil {
		return err
	}
	first, err := parseTranscript("first-contact", []byte(firstContact))
	if err != nil {
		return err
	}
	if err := s.newPlayer(c, first).run(ctx); err != nil {
		return err
	}
	if err := s.playAll(ctx, c, transcripts); err != nil {
		return err
	}
	failed := int(s.failed.Load())
	fmt.Printf("%d transcripts passed, %d failed in %.0f s\n", len(transcripts)-failed, failed, time.Since(start).Seconds())
	if failed > 0 {
		return errors.New("the SDK does not conform")
	}
	return nil
}

// playAll plays the harmless transcripts concurrently, and then those that stop a node one by one.
// A transcript that destroys its cluster has its own, and runs beside the others. Those about the
// nearest node share another.
func (s *suite) playAll(ctx context.Context, c *cluster, transcripts []*transcript) error {
	var separate, running sync.WaitGroup
	defer separate.Wait()
	defer running.Wait()
	slots := make(chan struct{}, parallelTranscripts)
	var regional []*transcript
	for _, t := range transcripts {
		if t.searches() {
			regional = append(regional, t)
		}
	}
	for _, t := range transcripts {
		if t.searches() {
			if t == regional[0] {
				separate.Go(func() { s.playInRegions(ctx, regional, slots) })
			}
			continue
		}
		switch t.damage() {
		case losesQuorum:
			separate.Go(func() { s.report(t, func() error { return s.playAlone(ctx, t) }) })
			continue
		case stopsNode:
			running.Wait()
			if err := c.repair(ctx); err != nil {
				return fmt.Errorf("cannot repair the cluster for %s: %w", t.name, err)
			}
		}
		slots <- struct{}{}
		running.Go(func() {
			s.report(t, func() error { return s.newPlayer(c, t).run(ctx) })
			<-slots
		})
	}
	return nil
}

func (s *suite) startCluster(ctx context.Context, l layout) (*cluster, error) {
	work, err := os.MkdirTemp(s.work, "cluster-")
	if err != nil {
		return nil, err
	}
	return startCluster(ctx, os.Getenv("STARLING_BIN"), work, l)
}

func (s *suite) playInRegions(ctx context.Context, transcripts []*transcript, slots chan struct{}) {
	c, err := s.startCluster(ctx, threeRegions)
	if err == nil {
		defer c.stop()
		err = c.awaitOffers(ctx)
	}
	var running sync.WaitGroup
	defer running.Wait()
	for _, t := range transcripts {
		if err != nil {
			s.report(t, func() error { return fmt.Errorf("%s: %w", t.name, err) })
			continue
		}
		slots <- struct{}{}
		running.Go(func() {
			s.report(t, func() error { return s.newPlayer(c, t).run(ctx) })
			<-slots
		})
	}
}

func (s *suite) playAlone(ctx context.Context, t *transcript) error {
	c, err := s.startCluster(ctx, oneRegion)
	if err != nil {
		return fmt.Errorf("%s: %w", t.name, err)
	}
	defer c.stop()
	return s.newPlayer(c, t).run(ctx)
}

// report plays a transcript and prints its verdict.
func (s *suite) report(t *transcript, play func() error) {
	start := time.Now()
	if err := play(); err != nil {
		s.failed.Add(1)
		fmt.Printf("FAIL  %v\n", err)
		return
	}
	fmt.Printf("ok    %-28s %5.1f s\n", t.name, time.Since(start).Seconds())
}
