// The loads that add small things, which the member has to keep.
package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	smallValueBytes = 16
	// How many of the leases or watchers are tried out at the end.
	sampleSize = 500
)

// sample returns about sampleSize elements, evenly spread.
func sample[T any](all []T) (chosen []T) {
	for i := len(all) - 1; i >= 0; i -= 1 + len(all)/sampleSize {
		chosen = append(chosen, all[i])
	}
	return chosen
}

func leases() {
	const seconds = 3600
	c := newClient()
	ids := make([]clientv3.LeaseID, *size)
	each(*size, 256, func(i int) {
		ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
		defer cancel()
		if lease, err := c.Grant(ctx, seconds); served("grant", err) {
			ids[i] = lease.ID
			reached.Add(1)
		}
	})
	hold()
	slices.Sort(ids)
	ids = slices.DeleteFunc(slices.Compact(ids), func(id clientv3.LeaseID) bool { return id == clientv3.NoLease })
	require(len(ids) == int(reached.Load()), "%d grants have returned %d different IDs", reached.Load(), len(ids))
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	chosen := sample(ids)
	each(len(chosen), 16, func(i int) {
		lease, err := c.TimeToLive(ctx, chosen[i])
		check("time to live", err)
		require(lease.TTL > 0 && lease.GrantedTTL == seconds, "the lease %x is lost", chosen[i])
	})
}

// Each watcher has a key of its own, and they share 100 connections. The load uses the streams directly,
// because etcd's client would need gigabytes for a million watchers.
func watchers() {
	const connectionCount = 100
	streams := make([]*watchStream, connectionCount)
	each(connectionCount, connectionCount, func(n int) {
		streams[n] = newWatchStream()
		streams[n].create(n**size/connectionCount, (n+1)**size/connectionCount)
	})
	hold()
	writer := newClient()
	each(connectionCount, 16, func(n int) {
		s := streams[n]
		for i := len(s.created) - 1; i >= 0 && !s.hasEnded; i -= 1 + len(s.created)*connectionCount/sampleSize {
			s.tryOut(writer, s.created[i])
		}
	})
}

type watcher struct {
	key int
	id  int64
}

type watchStream struct {
	pb.Watch_WatchClient
	cancel   func()
	created  []watcher
	hasEnded bool
}

func newWatchStream() *watchStream {
	ctx, cancel := context.WithCancel(context.Background())
	stream, err := pb.NewWatchClient(newClient().ActiveConnection()).Watch(ctx)
	return &watchStream{Watch_WatchClient: stream, cancel: cancel, hasEnded: !served("watch stream", err)}
}

// next returns nil if the stream has ended.
func (s *watchStream) next() *pb.WatchResponse {
	defer time.AfterFunc(callTimeout, s.cancel).Stop()
	response, err := s.Recv()
	s.hasEnded = !served("watch stream", err)
	return response
}

func (s *watchStream) create(first, end int) {
	const inFlight = 20
	for ; first < end && !s.hasEnded; first += inFlight {
		last := min(first+inFlight, end)
		for i := first; i < last; i++ {
			create := &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{Key: []byte(key(i))}}
			// If the stream has ended, Recv returns the reason.
			if s.Send(&pb.WatchRequest{RequestUnion: create}) != nil {
				break
			}
		}
		for i := first; i < last; {
			response := s.next()
			if response == nil {
				return
			}
			if response.Canceled {
				served("watch", errors.New(response.CancelReason))
			} else {
				require(response.Created, "a watcher got a response although nothing was written")
				s.created = append(s.created, watcher{i, response.WatchId})
				reached.Add(1)
			}
			if response.Created {
				i++
			}
		}
	}
}

func (s *watchStream) tryOut(writer *client, w watcher) {
	_, err := writer.do(clientv3.OpPut(key(w.key), value(w.key, smallValueBytes)))
	if !served("put", err) {
		return
	}
	response := s.next()
	if response == nil {
		return
	}
	if response.Canceled {
		s.hasEnded = !served("watch", errors.New(response.CancelReason))
		return
	}
	require(response.WatchId == w.id && len(response.Events) == 1, "the watcher of %s did not get its event", key(w.key))
	verify("a watch", []*mvccpb.KeyValue{response.Events[0].Kv}, w.key, 1, smallValueBytes)
}

// Each client connects and watches its key. Once all are connected, each writes its key and gets the event.
func connections() {
	const timeout = 15 * time.Second
	count := withinDescriptorLimit(*size)
	clients, watches := make([]*client, count), make([]clientv3.WatchChan, count)
	steadily(count, func(i int) {
		var err error
		clients[i] = newClient()
		if watches[i], err = clients[i].watch(timeout, key(i)); served("watch", err) {
			reached.Add(1)
		}
	})
	hold()
	steadily(count, func(i int) {
		if watches[i] == nil {
			return
		}
		_, err := clients[i].doWithin(timeout, clientv3.OpPut(key(i), value(i, smallValueBytes)))
		if !served("put", err) {
			return
		}
		if events, err := receive(watches[i], 1, timeout); served("watch", err) {
			verify("a watch", []*mvccpb.KeyValue{events[0].Kv}, i, 1, smallValueBytes)
			served("connection", clients[i].lostConnection())
		}
	})
}

// steadily makes 64 calls at a time. Once the member has rejected one, it goes on beside those that hang,
// because etcd's client waits for a connection that the member does not accept.
func steadily(count int, call func(i int)) {
	ends := make([]chan struct{}, count)
	each(count, 64, func(i int) {
		ends[i] = make(chan struct{})
		go func() {
			call(i)
			close(ends[i])
		}()
		select {
		case <-ends[i]:
		case <-rejected:
			select {
			case <-ends[i]:
			case <-time.After(250 * time.Millisecond):
			}
		}
	})
	for _, end := range ends {
		<-end
	}
}

func withinDescriptorLimit(count int) int {
	const reserve = 100
	var limit syscall.Rlimit
	check("getrlimit", syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit))
	if uint64(count+reserve) <= limit.Cur {
		return count
	}
	possible := int(limit.Cur) - reserve
	note := fmt.Sprintf("only %d connections are possible, because `ulimit -Hn` is %d", possible, limit.Max)
	require(*isOverload, "%s", note)
	report.Lock()
	defer report.Unlock()
	report.Note = note
	return possible
}
