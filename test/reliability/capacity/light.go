// The clients beside the load. Nothing that they do may fail.
package main

import (
	"context"
	"fmt"
	"strconv"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	lightPrefix  = "/light/"
	lightTimeout = 10 * time.Second
	leaseSeconds = 10
)

// light renews a lease, and writes, reads and watches small keys until its standard input closes. It prints
// an empty line once it has begun.
func light() {
	c := newClient()
	ctx, cancel := context.WithTimeout(context.Background(), lightTimeout)
	defer cancel()
	lease, err := c.Grant(ctx, leaseSeconds)
	check("grant", err)
	renewals, err := c.KeepAlive(context.Background(), lease.ID)
	check("keepalive", err)
	go func() {
		for range renewals {
		}
		finish("the lease was lost")
	}()
	responses, err := c.watch(lightTimeout, lightPrefix, clientv3.WithPrefix())
	check("watch", err)
	c.lightRound(0, responses)
	fmt.Println()
	for round, isLast := 1, false; !isLast; round++ {
		select {
		case <-inputClosed:
			isLast = true
		case <-time.After(100 * time.Millisecond):
		}
		c.lightRound(round, responses)
	}
	ctx, cancel = context.WithTimeout(context.Background(), lightTimeout)
	defer cancel()
	_, err = c.KeepAliveOnce(ctx, lease.ID)
	check("the last renewal", err)
}

func (c *client) lightRound(round int, responses clientv3.WatchChan) {
	key, value := fmt.Sprintf("%s%07d", lightPrefix, round), strconv.Itoa(round)
	_, err := c.doWithin(lightTimeout, clientv3.OpPut(key, value))
	check("put", err)
	response, err := c.doWithin(lightTimeout, clientv3.OpGet(key))
	check("get", err)
	kvs := response.Get().Kvs
	require(len(kvs) == 1 && string(kvs[0].Value) == value, "a get did not return the last put")
	events, err := receive(responses, 1, lightTimeout)
	check("watch", err)
	require(string(events[0].Kv.Value) == value, "the watcher got %q instead of %q", events[0].Kv.Value, value)
	check("connection", c.lostConnection())
}

// state reads what must be the same after a restart.
func state() {
	c := newClient()
	response, err := c.do(clientv3.OpGet(lightPrefix, clientv3.WithLastKey()...))
	check("get", err)
	last := response.Get()
	require(len(last.Kvs) == 1, "the keys of the light client are missing")
	summary := fmt.Sprintf("revision %d, %d keys, last value %s", last.Header.Revision, c.count("/"), last.Kvs[0].Value)
	report.Lock()
	defer report.Unlock()
	report.State = summary
}
