// The other clients of a deployment. Each call creates one, with connections of its own.
package main

import (
	"context"
	"net"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"
)

const (
	uploadBytes = 1_000_000
	chunkBytes  = 8192
)

// idle only watches.
func idle(c call) error {
	own, err := newClient()
	if err != nil {
		return err
	}
	return watchWith(own, c)
}

// upload writes one large value after another, at the call's number of bytes per second. It reports each
// failure, and continues.
func upload(c call) error {
	own, err := newClient(grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) {
		connection, err := new(net.Dialer).DialContext(ctx, "tcp", address)
		return slowConnection{connection, time.Second / time.Duration(c.number)}, err
	}))
	if err != nil {
		return err
	}
	if _, err = own.Put(ctx, c.key, ""); err != nil {
		return err
	}
	c.reply("ok")
	for {
		if _, err = own.Put(ctx, c.key, strings.Repeat("x", uploadBytes)); err != nil {
			c.reply("error %q", err)
			time.Sleep(time.Second)
		}
	}
}

type slowConnection struct {
	net.Conn
	perByte time.Duration
}

func (s slowConnection) Write(bytes []byte) (total int, _ error) {
	for chunk := range slices.Chunk(bytes, chunkBytes) {
		count, err := s.Conn.Write(chunk)
		if total += count; err != nil {
			return total, err
		}
		time.Sleep(time.Duration(count) * s.perByte)
	}
	return total, nil
}
