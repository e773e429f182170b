// Offers gets and updates at fixed rates. Latency counts from the moment at which a call was due, so a member
// that falls behind cannot hide it.

package main

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const callDeadline = 5 * time.Second

// The times are in milliseconds.
type latency struct {
	P50    float64 `json:"p50"`
	P99    float64 `json:"p99"`
	Failed int64   `json:"failed"`
}

// steady runs the load, and starts its disturbance after the first second.
func steady(p *pods, calls, lists *clientv3.Client, load step) map[string]latency {
	var gets, updates latency
	var parts sync.WaitGroup
	parts.Go(func() {
		gets = offer(load.Gets, load.Seconds, func(within context.Context) error {
			_, err := calls.Get(within, key(rand.IntN(len(p.revisions))))
			return err
		})
	})
	parts.Go(func() {
		updates = offer(load.Updates, load.Seconds, func(within context.Context) error {
			return p.update(within, calls, rand.IntN(len(p.revisions)))
		})
	})
	time.Sleep(time.Second)
	switch load.During {
	case "stream":
		p.listByStream(lists)
	case "compact":
		// The watchers must not lose their position, so the last second of history stays.
		within, cancel := context.WithTimeout(background, stepDeadline)
		defer cancel()
		_, err := lists.Compact(within, currentRevision(lists)-int64(load.Updates), clientv3.WithCompactPhysical())
		must(err)
	}
	parts.Wait()
	return map[string]latency{"gets": gets, "updates": updates}
}

func offer(perSecond, seconds int, call func(context.Context) error) latency {
	times := make([]float64, perSecond*seconds)
	var failed atomic.Int64
	var calls sync.WaitGroup
	began := time.Now()
	for i := range times {
		due := began.Add(time.Duration(i) * time.Second / time.Duration(perSecond))
		time.Sleep(time.Until(due))
		calls.Go(func() {
			within, cancel := context.WithTimeout(background, callDeadline)
			defer cancel()
			err := call(within)
			took := time.Since(due)
			if err != nil {
				// A quick rejection must not lower the latency.
				took = max(took, callDeadline)
				failed.Add(1)
			}
			times[i] = took.Seconds() * 1000
		})
	}
	calls.Wait()
	slices.Sort(times)
	return latency{times[len(times)/2], times[len(times)*99/100], failed.Load()}
}
