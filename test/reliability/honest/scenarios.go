// What real applications do on a busy day.
package main

import (
	"fmt"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// One connection writes and reads many large values at once, beside a lease and a live watch.
func largePuts() {
	c, count, value := newClient(), about(70, 100), valueOf(about(1_000_000, 1_000_000))
	isHeld := c.holdLease()
	await := new(link).client(usualReceiveLimit).watch(prefix)
	together(count, func(i int) { c.put(key(i), value) })
	together(count, func(i int) {
		got, err := c.Get(ctx, key(i))
		check("get", err)
		require(got.Count == 1 && string(got.Kvs[0].Value) == value, "%s has another value", key(i))
	})
	list, err := c.Get(ctx, prefix, clientv3.WithPrefix())
	check("list", err)
	require(len(list.Kvs) == count, "the list has %d of %d keys", len(list.Kvs), count)
	for _, event := range await(count) {
		require(string(event.Kv.Value) == value, "the event of %s has another value", event.Kv.Key)
	}
	require(isHeld(), "the lease was lost")
}

// One connection creates and reads thousands of objects at once, as an API server of Kubernetes does.
func smallCalls() {
	c, count, value := newClient(), about(1200, 4000), valueOf(about(500, 2000))
	isHeld := c.holdLease()
	await := new(link).client(usualReceiveLimit).watch(prefix, clientv3.WithPrevKV())
	together(count, func(i int) {
		isNew := clientv3.Compare(clientv3.ModRevision(key(i)), "=", 0)
		created, err := c.Txn(ctx).If(isNew).Then(clientv3.OpPut(key(i), value)).Else(clientv3.OpGet(key(i))).Commit()
		check("transaction", err)
		got, err := c.Get(ctx, key(i))
		check("get", err)
		require(created.Succeeded && got.Count == 1, "%s was not created exactly once", key(i))
	})
	await(count)
	require(isHeld(), "the lease was lost")
}

// Bursts of tiny and of large JSON calls, over both versions of HTTP.
func jsonBursts() {
	burst := func(usesHTTP2 bool, count, size int) {
		g, value := new(link).gateway(usesHTTP2), valueOf(size)
		together(count, func(i int) {
			g.call("kv/put", object{"key": []byte(key(i)), "value": []byte(value)})
			got := g.call("kv/range", object{"key": []byte(key(i))})
			require(len(got.Kvs) == 1 && string(got.Kvs[0].Value) == value, "%s has another value", key(i))
		})
	}
	burst(true, about(500, 2000), 10)
	burst(false, about(30, 500), 10)
	burst(true, about(5, 60), 500_000)
	burst(false, about(5, 60), 500_000)
}

// Watchers are suspended while large values are written. etcd buffers 128 responses, and merges only later ones.
func pausedClients() {
	c, away := newClient(), new(link)
	count, value := about(50, 100), valueOf(about(250_000, 250_000))
	awaits := []func(int){away.gateway(true).watch(), away.gateway(false).watch()}
	for range about(3, 30) {
		await := away.client(usualReceiveLimit).watch(prefix)
		awaits = append(awaits, func(count int) { await(count) })
	}
	away.paused.Lock()
	for i := range count {
		c.put(key(i), value)
	}
	time.Sleep(time.Duration(about(4, 65)) * time.Second)
	away.paused.Unlock()
	together(len(awaits), func(i int) { awaits[i](count) })
}

// An operator deletes a watched prefix, and compacts at once.
func largeDelete() {
	c, count, value := newClient(), about(10_000, 200_000), valueOf(100)
	c.fill(count, value)
	isHeld := newClient().holdLease()
	whole := newClient().watch(prefix)
	fragmented := new(link).client(usualReceiveLimit).watch(prefix, clientv3.WithFragment())
	unrelated := newClient().watch("/unrelated")
	deleted, err := c.Delete(ctx, prefix, clientv3.WithPrefix())
	check("delete", err)
	c.put("/unrelated", "")
	_, err = c.Compact(ctx, deleted.Header.Revision+1)
	check("compact", err)
	whole(count)
	fragmented(count)
	unrelated(1)
	require(isHeld(), "the lease was lost")
}

// Clients with a lease and a watch each lose their connections at once. Their watches resume at different
// old revisions, because their key is quiet.
func massReconnect() {
	c, balancer, count := newClient(), new(link), about(60, 600)
	var leases []func() bool
	var awaits []func(int) []*clientv3.Event
	for range count {
		each := balancer.client(usualReceiveLimit)
		leases = append(leases, each.holdLease())
		awaits = append(awaits, each.watch(prefix+"config"))
		c.fill(100, "status")
	}
	began := time.Now()
	balancer.cut()
	c.put(prefix+"config", "new")
	var lost atomic.Int32
	together(count, func(i int) {
		awaits[i](1)
		if !leases[i]() {
			lost.Add(1)
		}
	})
	outcome := fmt.Sprintf("%d clients were back after %.1f s", count, time.Since(began).Seconds())
	require(lost.Load() == 0, "%s, and had lost %d leases", outcome, lost.Load())
	fmt.Println(outcome)
}

// Requests that need higher values of --max-txn-ops and --max-request-bytes.
func raisedFlags() {
	c, count := newClient(), about(15_000, 120_000)
	var compares []clientv3.Cmp
	var puts []clientv3.Op
	var jsonCompares, jsonPuts []object
	for i := range about(10_000, 30_000) {
		compares = append(compares, clientv3.Compare(clientv3.Version(key(i)), "=", 0))
		puts = append(puts, clientv3.OpPut(key(i), "a"))
		jsonCompares = append(jsonCompares, object{"key": []byte(key(i)), "target": "VERSION", "result": "EQUAL", "version": "1"})
		jsonPuts = append(jsonPuts, object{"request_put": object{"key": []byte(key(i)), "value": []byte("b")}})
	}
	written, err := c.Txn(ctx).If(compares...).Then(puts...).Commit()
	check("large transaction", err)
	rewritten := new(link).gateway(false).call("kv/txn", object{"compare": jsonCompares, "success": jsonPuts})
	require(written.Succeeded && rewritten.Succeeded, "a comparison failed")
	c.fill(count, "c")
	read, err := c.Txn(ctx).Then(clientv3.OpGet(prefix, clientv3.WithPrefix()), clientv3.OpGet(prefix, clientv3.WithLastRev()...)).Commit()
	check("transaction with large ranges", err)
	require(len(read.Responses[0].GetResponseRange().Kvs) == count, "the transaction did not return all keys")
	value := valueOf(about(6_000_000, 6_000_000))
	together(about(3, 12), func(i int) { c.put(key(i), value) })
}
