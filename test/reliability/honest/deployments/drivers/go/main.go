// The driver for etcd's Go client. ../../driver.mjs describes the protocol.
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync/atomic"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
)

type call struct {
	id, verb, key string
	number        int64
}

var (
	ctx    = context.Background()
	client atomic.Pointer[clientv3.Client]
	verbs  = map[string]func(call) error{
		"connect": connect, "put": put, "list": list, "watch": watch, "lease": lease, "idle": idle, "upload": upload,
	}
)

func main() {
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var c call
		fields := []any{&c.id, &c.verb, &c.key, &c.number}
		if _, err := fmt.Sscan(lines.Text(), fields[:len(strings.Fields(lines.Text()))]...); err != nil {
			panic(err)
		}
		go func() {
			if err := verbs[c.verb](c); err != nil {
				c.reply("error %q", err)
			}
		}()
	}
}

func (c call) reply(format string, arguments ...any) {
	fmt.Println(c.id, fmt.Sprintf(format, arguments...))
}

func newClient(options ...grpc.DialOption) (_ *clientv3.Client, err error) {
	config := clientv3.Config{
		Endpoints:   strings.Split(os.Getenv("DRIVER_URLS"), ","),
		Username:    os.Getenv("DRIVER_USER"),
		Password:    os.Getenv("DRIVER_PASSWORD"),
		DialOptions: options,
	}
	if ca := os.Getenv("DRIVER_CA"); ca != "" {
		files := transport.TLSInfo{TrustedCAFile: ca, CertFile: os.Getenv("DRIVER_CERT"), KeyFile: os.Getenv("DRIVER_KEY")}
		if config.TLS, err = files.ClientConfig(); err != nil {
			return nil, err
		}
	}
	return clientv3.New(config)
}

func connect(c call) error {
	created, err := newClient()
	if err == nil {
		client.Store(created)
		c.reply("ok")
	}
	return err
}

func put(c call) error {
	response, err := client.Load().Put(ctx, c.key, strings.Repeat("x", int(c.number)))
	if err == nil {
		c.reply("ok %d", response.Header.Revision)
	}
	return err
}

func list(c call) error {
	response, err := client.Load().Get(ctx, c.key, clientv3.WithPrefix())
	if err != nil {
		return err
	}
	bytes := 0
	for _, kv := range response.Kvs {
		bytes += len(kv.Value)
	}
	c.reply("ok %d", bytes)
	return nil
}

func watch(c call) error {
	return watchWith(client.Load(), c)
}

func watchWith(watcher clientv3.Watcher, c call) error {
	for response := range watcher.Watch(ctx, c.key, clientv3.WithPrefix(), clientv3.WithRev(c.number), clientv3.WithCreatedNotify()) {
		if err := response.Err(); err != nil {
			return err
		}
		if response.Created {
			c.reply("ok")
		}
		for _, event := range response.Events {
			c.reply("item %d %d", event.Kv.ModRevision, len(event.Kv.Value))
		}
	}
	return errors.New("the watch was closed")
}

func lease(c call) error {
	holder := client.Load()
	granted, err := holder.Grant(ctx, c.number)
	if err != nil {
		return err
	}
	if _, err = holder.Put(ctx, c.key, "", clientv3.WithLease(granted.ID)); err != nil {
		return err
	}
	renewals, err := holder.KeepAlive(ctx, granted.ID)
	if err != nil {
		return err
	}
	c.reply("ok")
	for renewal := range renewals {
		c.reply("item %d", renewal.TTL)
	}
	return errors.New("the renewals have stopped")
}
