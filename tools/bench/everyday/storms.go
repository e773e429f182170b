package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	v3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
)

const (
	holdersPerTTL  = 50
	scansInFlight  = 16
	lightPerSecond = 100
)

// figures are the results of one scenario on one member, by name and unit.
type figures map[string]float64

// compareStorms gives each round a new member of each plan, one at a time. It prints one line for each scenario.
func compareStorms() {
	issueCrowdCertificate()
	results := map[string][][]figures{}
	names := []string{"holders stay", "late hellos", "holders reconnect", "flood"}
	for range *rounds {
		rows := make([][]figures, len(names))
		for number, text := range flag.Args() {
			c := startCluster(number, planIn(text))
			putObjects(c)
			for i, seen := range []figures{c.storm("storm", false), c.storm("late storm", false), c.storm("storm", true), c.flood()} {
				rows[i] = append(rows[i], seen)
			}
			c.stop()
		}
		for i, name := range names {
			results[name] = append(results[name], rows[i])
		}
	}
	for _, name := range names {
		must(0, json.NewEncoder(os.Stdout).Encode(map[string]any{"name": name, "rounds": results[name]}))
	}
}

// storm connects a crowd at once to a member that scans keep busy, and counts the short leases that are lost meanwhile.
// Holders that reconnect are spread evenly over the crowd.
func (c *cluster) storm(kind string, holdersReconnect bool) figures {
	holders := make([]*holder, 2*holdersPerTTL)
	inParallel(len(holders), func(i int) { holders[i] = hold(c.urls[0], int64(2+i%2)) })
	stopScans := c.keepScanning()
	defer stopScans()
	time.Sleep(time.Second)

	begun := 0
	seen := c.meetCrowd(kind, func() {
		if i := begun * len(holders) / *storms; holdersReconnect && i != (begun+1)*len(holders) / *storms {
			must(0, (*holders[i].connection.Load()).Close())
		}
		begun++
	})
	for _, h := range holders {
		name := fmt.Sprintf("lost of %d with a TTL of %d s, leases", holdersPerTTL, h.ttl)
		seen[name] += 0
		if h.hasLostLease() {
			seen[name]++
		}
		h.Close()
	}
	return seen
}

// flood measures a light client on its open connection, while others connect, call once and close without a pause.
func (c *cluster) flood() figures {
	callAt(c, lightPerSecond, time.Second) // The member closes the connections of the storms meanwhile.
	calls := make(chan steadySample)
	seen := c.meetCrowd("flood", sync.OnceFunc(func() {
		go func() { calls <- callAt(c, lightPerSecond, floodLength) }()
	}))
	light := <-calls
	for _, kind := range []string{"get", "put"} {
		sorted := slices.Sorted(slices.Values(light.LatenciesMs[kind]))
		seen["light "+kind+", p50, ms"] = sorted[len(sorted)/2]
		seen["light "+kind+", slowest, ms"] = sorted[len(sorted)-1]
	}
	seen["light client failed, calls"] = float64(light.Failed)
	return seen
}

// meetCrowd runs crowd.go against the member, and calls onClient as each of its clients begins. The crowd has a process of its own,
// or the clients that are measured would wait behind its goroutines.
func (c *cluster) meetCrowd(kind string, onClient func()) (seen figures) {
	process := exec.Command(must(os.Executable()), "-dir="+*directory, fmt.Sprint("-storms=", *storms), "-crowd="+kind, c.urls[0])
	process.Stderr = os.Stderr
	process.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	lines := bufio.NewScanner(must(process.StdoutPipe()))
	began, before := time.Now(), c.cpuSeconds()
	must(0, process.Start())
	for lines.Scan() && lines.Text() == "" {
		onClient()
	}
	must(0, json.Unmarshal(lines.Bytes(), &seen))
	must(0, process.Wait())
	seconds := time.Since(began).Seconds()
	seen["CPU of the member, cores"] = (c.cpuSeconds() - before) / seconds
	seen["CPU of the crowd, cores"] = (process.ProcessState.UserTime() + process.ProcessState.SystemTime()).Seconds() / seconds
	return seen
}

// keepScanning saturates the member with lists whose filter leaves nothing, so that they cost this program little.
func (c *cluster) keepScanning() (stop func()) {
	var isOver atomic.Bool
	var scanners sync.WaitGroup
	for range scansInFlight {
		scanners.Go(func() {
			for !isOver.Load() {
				must(c.Get(background, "/objects/", v3.WithPrefix(), v3.WithMinModRev(1<<40)))
			}
		})
	}
	return func() {
		isOver.Store(true)
		scanners.Wait()
	}
}

// A holder is etcd's own client, which keeps one lease alive on a connection of its own.
type holder struct {
	*v3.Client
	connection atomic.Pointer[net.Conn]
	lease      v3.LeaseID
	ttl        int64
	hasGivenUp atomic.Bool
}

func hold(url string, ttl int64) *holder {
	h := &holder{ttl: ttl}
	dial := grpc.WithContextDialer(func(within context.Context, address string) (net.Conn, error) {
		connection, err := new(net.Dialer).DialContext(within, "tcp", address)
		if err == nil {
			h.connection.Store(&connection)
		}
		return connection, err
	})
	h.Client = must(v3.New(v3.Config{Endpoints: []string{url}, TLS: identity("light"), Logger: zap.NewNop(), DialOptions: []grpc.DialOption{dial}}))
	h.lease = must(h.Grant(background, ttl)).ID
	renewals := must(h.KeepAlive(background, h.lease))
	go func() {
		for range renewals {
		}
		h.hasGivenUp.Store(true)
	}()
	return h
}

// hasLostLease reports whether the lease has expired on the member, or the client has stopped renewing it for lack of a response.
func (h *holder) hasLostLease() bool {
	if h.hasGivenUp.Load() {
		return true
	}
	within, cancel := context.WithTimeout(background, time.Minute)
	defer cancel()
	_, err := h.KeepAliveOnce(within, h.lease)
	if errors.Is(err, rpctypes.ErrLeaseNotFound) {
		return true
	}
	must(0, err)
	return h.hasGivenUp.Load()
}
