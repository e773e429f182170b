// etcd's client, on a network link that can be paused and cut.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"sync"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
)

const (
	// The default of the gRPC libraries for Java, Python and Rust.
	usualReceiveLimit = 4 << 20
	noReceiveLimit    = 0
	leaseSeconds      = 10
)

var tlsConfig = sync.OnceValue(func() *tls.Config {
	pair, err := tls.LoadX509KeyPair(*certificates+"/cert.pem", *certificates+"/key.pem")
	check("loading the certificate", err)
	roots := x509.NewCertPool()
	roots.AddCert(pair.Leaf)
	return &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: roots}
})

type link struct {
	// While it is locked, nothing is read, as if the process were suspended.
	paused      sync.RWMutex
	connections sync.Map
}

type linkConnection struct {
	net.Conn
	link *link
}

func (c linkConnection) Read(buffer []byte) (int, error) {
	count, err := c.Conn.Read(buffer)
	c.link.paused.RLock()
	defer c.link.paused.RUnlock()
	return count, err
}

func (l *link) dial(ctx context.Context, address string) (net.Conn, error) {
	connection, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	l.connections.Store(connection, true)
	return linkConnection{connection, l}, nil
}

// cut closes all connections, as a load balancer does when it restarts.
func (l *link) cut() {
	var all []net.Conn
	for connection := range l.connections.Range {
		all = append(all, connection.(net.Conn))
	}
	l.connections.Clear()
	for _, connection := range all {
		connection.Close()
	}
}

type client struct{ *clientv3.Client }

func newClient() client {
	return new(link).client(noReceiveLimit)
}

func (l *link) client(receiveLimit int) client {
	config := clientv3.Config{
		Endpoints:          []string{"https://" + anyEndpoint()},
		TLS:                tlsConfig(),
		Logger:             zap.NewNop(),
		DialOptions:        []grpc.DialOption{grpc.WithContextDialer(l.dial)},
		MaxCallRecvMsgSize: receiveLimit,
	}
	if receiveLimit == noReceiveLimit {
		config.MaxCallSendMsgSize = 64 << 20
	}
	made, err := clientv3.New(config)
	check("creating a client", err)
	return client{made}
}

func (c client) put(key, value string) {
	_, err := c.Put(ctx, key, value)
	check("put", err)
}

// fill writes the keys below count, a hundred in each transaction.
func (c client) fill(count int, value string) {
	for first := 0; first < count; first += 100 {
		var puts []clientv3.Op
		for i := first; i < min(first+100, count); i++ {
			puts = append(puts, clientv3.OpPut(key(i), value))
		}
		_, err := c.Txn(ctx).Then(puts...).Commit()
		check("transaction", err)
	}
}

// holdLease keeps a lease alive. The returned function tells whether both sides still have it.
func (c client) holdLease() func() bool {
	lease, err := c.Grant(ctx, leaseSeconds)
	check("grant", err)
	renewals, err := c.KeepAlive(ctx, lease.ID)
	check("keepalive", err)
	require(<-renewals != nil, "the first renewal got no response")
	return func() bool {
		for {
			select {
			case _, isOpen := <-renewals:
				if !isOpen {
					return false
				}
			default:
				_, err := c.KeepAliveOnce(ctx, lease.ID)
				return err == nil
			}
		}
	}
}

// watch watches a prefix from now on. The returned function waits for one event for each of count keys.
func (c client) watch(prefix string, options ...clientv3.OpOption) func(count int) []*clientv3.Event {
	// A linearizable read makes a follower catch up, so that the watch gets no earlier write.
	_, err := c.Get(ctx, prefix)
	check("get", err)
	responses := c.Watch(ctx, prefix, append(options, clientv3.WithPrefix(), clientv3.WithCreatedNotify())...)
	require((<-responses).Created, "the watch was not created")
	var revision int64
	return func(count int) (events []*clientv3.Event) {
		seen := map[string]bool{}
		for len(events) < count {
			response, isOpen := <-responses
			require(isOpen && response.Err() == nil, "the watch ended after %d of %d events: %v", len(events), count, response.Err())
			for _, event := range response.Events {
				require(event.Kv.ModRevision >= revision && !seen[string(event.Kv.Key)], "%s is out of order", event.Kv.Key)
				revision, seen[string(event.Kv.Key)] = event.Kv.ModRevision, true
			}
			events = append(events, response.Events...)
		}
		require(len(events) == count, "the watch got %d events instead of %d", len(events), count)
		return events
	}
}
