package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	v3 "go.etcd.io/etcd/client/v3"
)

const objects, objectBytes, leases, leaseSeconds = 2000, 2000, 100, 10

// A steadySample is one round at a fixed rate on one cluster. The memory is the mean of the members at its end.
type steadySample struct {
	LatenciesMs map[string][]float64 `json:"latenciesMs"`
	ResidentMiB float64              `json:"residentMiB"`
	Failed      int                  `json:"failed"`
}

// compareSteadily warms all clusters up at the same time, and then measures them in turn.
func compareSteadily(clusters []*cluster) {
	for _, c := range clusters {
		putObjects(c)
		inParallel(leases, func(int) {
			time.Sleep(rand.N(leaseSeconds * time.Second / 3))
			go keepAlive(c, must(c.Grant(background, leaseSeconds)).ID)
		})
	}
	for text := range strings.SplitSeq(*rates, ",") {
		rate := must(strconv.ParseFloat(text, 64))
		inParallel(len(clusters), func(number int) { callAt(clusters[number], rate, *warmUp) })
		printRounds(text, clusters, func(c *cluster) any {
			result := callAt(c, rate, *span)
			result.ResidentMiB = c.residentMiB()
			return result
		})
	}
}

func putObjects(c *cluster) {
	for number := range objects / 100 {
		must(c.Txn(background).Then(batch(number, 100, putObject)...).Commit())
	}
}

// keepAlive sends each renewal on a stream of its own, so that they reach all members, as those of separate clients do.
func keepAlive(c *cluster, lease v3.LeaseID) {
	for range time.Tick(leaseSeconds * time.Second / 3) {
		if _, err := c.KeepAliveOnce(c.Ctx(), lease); c.Ctx().Err() != nil {
			return
		} else if err != nil {
			log.Fatal("a renewal failed: ", err)
		}
	}
}

// callAt starts calls at random moments, whether or not the earlier ones have returned. One in three is a put, which a watcher sees.
func callAt(c *cluster, rate float64, length time.Duration) steadySample {
	result := steadySample{LatenciesMs: map[string][]float64{}}
	var mutex sync.Mutex
	record := func(kind string, began time.Time, err error) {
		mutex.Lock()
		defer mutex.Unlock()
		result.LatenciesMs[kind] = append(result.LatenciesMs[kind], 1000*time.Since(began).Seconds())
		if err != nil {
			result.Failed++
		}
	}
	within, cancel := context.WithTimeout(background, length+20*time.Second)
	var watcher, calls sync.WaitGroup
	watcher.Go(func() {
		for response := range c.Watch(within, "/objects/", v3.WithPrefix(), v3.WithPrevKV()) {
			for _, event := range response.Events {
				record("watch event", time.Unix(0, int64(binary.BigEndian.Uint64(event.Kv.Value))), nil)
			}
		}
	})
	for due, end := time.Now(), time.Now().Add(length); due.Before(end); due = due.Add(time.Duration(rand.ExpFloat64() / rate * 1e9)) {
		time.Sleep(time.Until(due))
		calls.Go(func() {
			if n, began := rand.IntN(objects), time.Now(); rand.IntN(3) == 0 {
				record("put", began, errorOf(c.Do(within, putObject(n))))
			} else {
				record("get", began, errorOf(c.Get(within, objectKey(n))))
			}
		})
	}
	calls.Wait()
	cancel()
	watcher.Wait()
	return result
}

func (c *cluster) residentMiB() (mean float64) {
	for _, pid := range c.pids {
		kiB := regexp.MustCompile(`VmRSS:\s+(\d+)`).FindSubmatch(must(os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))))[1]
		mean += must(strconv.ParseFloat(string(kiB), 64)) / 1024 / float64(len(c.pids))
	}
	return mean
}

func objectKey(n int) string { return fmt.Sprintf("/objects/%05d", n) }

// putObject writes a value that begins with the current time.
func putObject(n int) v3.Op {
	return v3.OpPut(objectKey(n), string(binary.BigEndian.AppendUint64(nil, uint64(time.Now().UnixNano())))+strings.Repeat("v", objectBytes))
}
