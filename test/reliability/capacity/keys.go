// The loads that fill the key index. A member rejects no key for lack of memory, so an overload ends where an
// operator would step in: when the alert about the keys becomes critical.
package main

import (
	"context"
	"io"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// How many puts one transaction has.
const keyBatch = 100

func smallKeys() { distinctKeys(40, nil) }

func longKeys() { distinctKeys(1000, nil) }

func leasedKeys() {
	c, leases := newClient(), make([]clientv3.LeaseID, 50)
	for i := range leases {
		ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
		lease, err := c.Grant(ctx, 3600)
		cancel()
		check("grant", err)
		leases[i] = lease.ID
	}
	distinctKeys(100, leases)
}

func distinctKeys(keyBytes int, leases []clientv3.LeaseID) {
	padding := strings.Repeat("x", keyBytes-len(key(0)))
	leaseOf := func(i int) clientv3.LeaseID {
		if leases == nil {
			return clientv3.NoLease
		}
		return leases[i/keyBatch%len(leases)]
	}
	c := newClient()
	counts := putAll(c, func(i int) clientv3.Op {
		return clientv3.OpPut(key(i)+padding, value(i, smallValueBytes), clientv3.WithLease(leaseOf(i)))
	})
	each(len(counts), 4, func(n int) {
		if counts[n] == 0 {
			return
		}
		first := n * keyBatch
		response, err := c.do(clientv3.OpGet(key(first), clientv3.WithRange(key(first+keyBatch))))
		check("reading the keys", err)
		kvs := response.Get().Kvs
		for _, kv := range kvs {
			short, isWhole := strings.CutSuffix(string(kv.Key), padding)
			require(isWhole && kv.Lease == int64(leaseOf(first)), "%s has a wrong end or lease", short)
			kv.Key = []byte(short)
		}
		verify("a range", kvs, first, counts[n], smallValueBytes)
	})
}

// revisions updates the same keys again and again, without a compaction.
func revisions() {
	const keyCount = 14_000
	c := newClient()
	putAll(c, func(i int) clientv3.Op { return clientv3.OpPut(key(i%keyCount), value(i%keyCount, smallValueBytes)) })
	response, err := c.do(clientv3.OpGet(prefix, clientv3.WithPrefix()))
	check("reading the keys", err)
	verify("a range", response.Get().Kvs, 0, min(keyCount, *size), smallValueBytes)
	var versions int64
	for _, kv := range response.Get().Kvs {
		versions += kv.Version
	}
	require(versions == reached.Load(), "%d puts have made %d versions", reached.Load(), versions)
}

// putAll sends the puts in transactions, and returns how many each has stored.
func putAll(c *client, putOf func(i int) clientv3.Op) []int {
	var isAlerted atomic.Bool
	if *isOverload {
		go func() {
			for keysRatio() < 1 {
				time.Sleep(100 * time.Millisecond)
			}
			isAlerted.Store(true)
		}()
	}
	counts := make([]int, (*size+keyBatch-1)/keyBatch)
	each(len(counts), 8, func(n int) {
		if isAlerted.Load() {
			return
		}
		puts := make([]clientv3.Op, min(keyBatch, *size-n*keyBatch))
		for i := range puts {
			puts[i] = putOf(n*keyBatch + i)
		}
		_, err := c.do(transaction(puts...))
		check("transaction", err)
		counts[n] = len(puts)
		reached.Add(int64(len(puts)))
	})
	hold()
	if isAlerted.Load() {
		report.Lock()
		defer report.Unlock()
		report.Note = "the alert about the keys is critical"
	}
	return counts
}

var keysRatioLine = regexp.MustCompile(`(?m)^etcd_server_memory_keys_ratio (.+)$`)

// keysRatio returns 0 for the Go etcd, which lacks the metric.
func keysRatio() float64 {
	response, err := (&http.Client{Timeout: callTimeout}).Get("http://" + *endpoint + "/metrics")
	check("metrics", err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	check("metrics", err)
	match := keysRatioLine.FindSubmatch(text)
	if match == nil {
		return 0
	}
	ratio, err := strconv.ParseFloat(string(match[1]), 64)
	check("metrics", err)
	return ratio
}

// cleanUp follows the alert's advice: it deletes the keys in small ranges, with compactions in between.
func cleanUp() {
	const rangeKeys, compactions = 5000, 10
	c := newClient()
	rangesPerCompaction := 1 + c.count(prefix)/rangeKeys/compactions
	for first, left := 0, 1; left > 0; left = c.count(prefix) {
		c.compact()
		for range rangesPerCompaction {
			_, err := c.do(clientv3.OpDelete(key(first), clientv3.WithRange(key(first+rangeKeys))))
			check("delete", err)
			first += rangeKeys
		}
	}
	c.compact()
}

// compact makes a new revision, and discards all before it.
func (c *client) compact() {
	response, err := c.do(clientv3.OpPut(lightPrefix, ""))
	check("put", err)
	ctx, cancel := context.WithTimeout(context.Background(), 10*callTimeout)
	defer cancel()
	_, err = c.Compact(ctx, response.Put().Header.Revision, clientv3.WithCompactPhysical())
	check("compaction", err)
}
