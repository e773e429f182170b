package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	v3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

type workload struct {
	name string
	run  func(*cluster) float64
}

const stored = 20000 // keys of 1 KB below /stored/, in 200 directories

// The order matters: the first ones expect only what fill has written, and the last ones leave a large database.
var workloads = []workload{
	{"snapshot of 20 MB", snapshot},
	{"watch replays 20,000 events", replay},
	{"get, 1 in flight", gets(1)},
	{"get, 16 in flight", gets(16)},
	{"get, 200 in flight", gets(200)},
	{"list of 100 keys, 16 in flight", lists(16, "/stored/007/", 100)},
	{"list of 20,000 keys", lists(1, "/stored/", stored)},
	{"count of 20,000 keys, 4 in flight", lists(4, "/stored/", stored, v3.WithCountOnly())},
	{"newest of 20,000 keys", lists(1, "/stored/", stored, v3.WithLastRev()...)},
	{"transaction of 128 gets, 4 in flight", batches(func(n int) v3.Op { return v3.OpGet(storedKey(n)) })},
	{"put, 1 in flight", puts(1, 256)},
	{"put, 16 in flight", puts(16, 256)},
	{"put, 200 in flight", puts(200, 256)},
	{"get and guarded update, 16 in flight", updates},
	{"transaction of 128 puts, 4 in flight", batches(func(n int) v3.Op { return v3.OpPut(fmt.Sprint("/batch/", n%10000), "value") })},
	{"put and delete of a prefix, 1 in flight", deletes(1)},
	{"put and delete of a prefix, 32 in flight", deletes(32)},
	{"lease: grant, put, revoke, 50 in flight", registrations},
	{"lease: single renewals, 50 in flight", renewals},
	{"lock, 10 contenders", locks},
	{"watch: create and cancel, 50 in flight", shortWatches},
	{"put seen by 1,000 watchers", fanOut},
	{"JSON get, 16 in flight", gateway("range", true)},
	{"JSON put, 16 in flight", gateway("put", true)},
	{"JSON get on a new connection, 16 in flight", gateway("range", false)},
	{"put of 15 KB, 50 in flight", puts(50, 15000)},
	{"put of 500 KB, 8 in flight", puts(8, 500000)},
}

func errorOf[T any](_ T, err error) error { return err }

func randomValue(size int) string {
	bytes := make([]byte, size)
	rand.Read(bytes)
	return string(bytes)
}

func storedKey(n int) string { return fmt.Sprintf("/stored/%03d/%05d", n%200, n%stored) }

func batch(number, size int, operation func(int) v3.Op) (operations []v3.Op) {
	for i := range size {
		operations = append(operations, operation(number*size+i))
	}
	return operations
}

// fill writes the stored keys in 2,000 revisions, and uses one large value, as most clusters do.
func fill(c *cluster) {
	value := randomValue(1000)
	inParallel(50, func(writer int) {
		for number := writer; number < stored/10; number += 50 {
			must(c.Txn(background).Then(batch(number, 10, func(n int) v3.Op { return v3.OpPut(storedKey(n), value) })...).Commit())
		}
	})
	must(c.Put(background, "/large", randomValue(100000)))
	for range 6 {
		must(c.Get(background, "/large"))
	}
}

func gets(inFlight int) func(*cluster) float64 {
	return func(c *cluster) float64 {
		return repeat(inFlight, func(within context.Context, _, n int) error { return errorOf(c.Get(within, storedKey(n))) })
	}
}

func puts(inFlight, size int) func(*cluster) float64 {
	return func(c *cluster) float64 {
		value := randomValue(size)
		return repeat(inFlight, func(within context.Context, _, n int) error {
			return errorOf(c.Put(within, fmt.Sprint("/put/", n%10000), value))
		})
	}
}

func lists(inFlight int, prefix string, count int64, options ...v3.OpOption) func(*cluster) float64 {
	return func(c *cluster) float64 {
		return repeat(inFlight, func(within context.Context, _, _ int) error {
			response, err := c.Get(within, prefix, append([]v3.OpOption{v3.WithPrefix()}, options...)...)
			if err == nil && response.Count != count {
				return fmt.Errorf("counted %d of %d keys", response.Count, count)
			}
			return err
		})
	}
}

func batches(operation func(int) v3.Op) func(*cluster) float64 {
	return func(c *cluster) float64 {
		return repeat(4, func(within context.Context, _, n int) error {
			return errorOf(c.Txn(within).Then(batch(n, 128, operation)...).Commit())
		})
	}
}

func updates(c *cluster) float64 { return guardedUpdates(c, 1000, storedKey) }

func guardedUpdates(c *cluster, size int, keyOf func(int) string) float64 {
	value := randomValue(size)
	return repeat(16, func(within context.Context, _, n int) error {
		key := keyOf(n)
		old, err := c.Get(within, key)
		if err != nil {
			return err
		}
		return errorOf(c.Txn(within).If(v3.Compare(v3.ModRevision(key), "=", old.Kvs[0].ModRevision)).Then(v3.OpPut(key, value)).Else(v3.OpGet(key)).Commit())
	})
}

func deletes(inFlight int) func(*cluster) float64 {
	return func(c *cluster) float64 {
		return repeat(inFlight, func(within context.Context, _, n int) error {
			prefix := fmt.Sprint("/job/", n, "/")
			return errors.Join(errorOf(c.Put(within, prefix+"state", "done")), errorOf(c.Delete(within, prefix, v3.WithPrefix())))
		})
	}
}

func registrations(c *cluster) float64 {
	return repeat(50, func(within context.Context, worker, _ int) error {
		lease, err := c.Grant(within, 60)
		if err != nil {
			return err
		}
		return errors.Join(errorOf(c.Put(within, fmt.Sprint("/service/", worker), "up", v3.WithLease(lease.ID))), errorOf(c.Revoke(within, lease.ID)))
	})
}

func renewals(c *cluster) float64 {
	var leases [50]v3.LeaseID
	inParallel(len(leases), func(i int) { leases[i] = must(c.Grant(background, 600)).ID })
	return repeat(50, func(within context.Context, worker, _ int) error {
		return errorOf(c.KeepAliveOnce(within, leases[worker]))
	})
}

func locks(c *cluster) float64 {
	var mutexes [10]*concurrency.Mutex
	for i := range mutexes {
		session := must(concurrency.NewSession(c.Client))
		defer session.Close()
		mutexes[i] = concurrency.NewMutex(session, "/lock")
	}
	return repeat(10, func(within context.Context, worker, _ int) error {
		return errors.Join(mutexes[worker].Lock(within), mutexes[worker].Unlock(within))
	})
}

func receive(events v3.WatchChan, count int) error {
	for response := range events {
		if count -= len(response.Events); count <= 0 || response.Err() != nil {
			return response.Err()
		}
	}
	return errors.New("the watch ended early")
}

func replay(c *cluster) float64 {
	return repeat(1, func(within context.Context, _, _ int) error {
		return receive(c.Watch(within, "/stored/", v3.WithPrefix(), v3.WithRev(1)), stored)
	})
}

func shortWatches(c *cluster) float64 {
	return repeat(50, func(within context.Context, _, n int) error {
		return receive(c.Watch(within, storedKey(n), v3.WithCreatedNotify()), 0)
	})
}

func fanOut(c *cluster) float64 {
	var watchers []v3.WatchChan
	for i := range 50 {
		client := connect("application", c.urls[i%len(c.urls)])
		defer client.Close()
		for range 20 {
			watchers = append(watchers, client.Watch(background, "/config"))
		}
	}
	value := randomValue(1000)
	return repeat(1, func(within context.Context, _, _ int) error {
		_, err := c.Put(within, "/config", value)
		for i := 0; err == nil && i < len(watchers); i++ {
			err = receive(watchers[i], 1)
		}
		return err
	})
}

func snapshot(c *cluster) float64 {
	return repeat(1, func(within context.Context, _, _ int) error {
		response, err := c.SnapshotWithVersion(within)
		if err != nil {
			return err
		}
		defer response.Snapshot.Close()
		return errorOf(io.Copy(io.Discard, response.Snapshot))
	})
}

func gateway(method string, keepAlive bool) func(*cluster) float64 {
	return func(c *cluster) float64 {
		tls := identity("application")
		tls.NextProtos = nil
		client := http.Client{Transport: &http.Transport{TLSClientConfig: tls, DisableKeepAlives: !keepAlive, MaxIdleConnsPerHost: 16}}
		defer client.CloseIdleConnections()
		return repeat(16, func(within context.Context, _, n int) error {
			response, err := client.Do(must(http.NewRequestWithContext(within, "POST", c.urls[n%len(c.urls)]+"/v3/kv/"+method, strings.NewReader(`{"key":"bGlnaHQ="}`))))
			if err != nil {
				return err
			}
			defer response.Body.Close()
			if response.StatusCode != http.StatusOK {
				return errors.New(response.Status)
			}
			return errorOf(io.Copy(io.Discard, response.Body))
		})
	}
}
