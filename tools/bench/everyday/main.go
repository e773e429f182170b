// Measures what applications do every day, through etcd's own Go client. ../everyday.mjs runs this program.
//
// Each argument is the plan of a cluster, in JSON. The clusters take turns at each workload, whose samples are then printed as one line
// of JSON. It needs Linux and openssl.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

var (
	directory = flag.String("dir", "", "where certificates, data and logs go")
	rtt       = flag.Duration("rtt", 2*time.Millisecond, "round trip between members")
	rounds    = flag.Int("rounds", 1, "how often the clusters take turns at each workload")
	span      = flag.Duration("span", 2*time.Second, "how long a workload is measured, after half as long a warm-up")
	only      = flag.String("only", "", "run the workloads that match")
	rbac      = flag.Bool("rbac", false, "enable authentication, and leave out the workloads that a certificate's user may not run")
	first     = flag.Bool("first", false, "restart the members before each round, and measure only the first call")
	rates     = flag.String("steady", "", "instead of the workloads, measure latencies at these calls per second, such as 50,500")
	restarts  = flag.Float64("restarts", 0, "instead of the workloads, restart each member in turn under this many calls per second")
	storms    = flag.Int("storms", 0, "instead of the workloads, connect this many clients at once, and then flood the member with connections")
	crowd     = flag.String("crowd", "", "used by -storms: be the clients of a storm, a late storm or a flood at the URL in the argument")
	bare      = flag.String("bare", "", "the plan of a bare HTTPS server, with which the first cluster's new connections are compared")
	warmUp    = flag.Duration("warm-up", time.Minute, "how long each steady rate runs before it is measured")

	grownKeys  = flag.Int("grown-keys", 0, "instead, run the workloads of grown.go on this many keys, a multiple of 2000")
	grownBytes = flag.Int("grown-bytes", 1000, "the size of their values")

	background          = context.Background()
	successes, failures atomic.Int64
)

// A sample is one round of a workload on one cluster. The CPU times are those of all members for one call, including the warm-up's calls.
type sample struct {
	Rate     float64 `json:"rate"`
	CPUMs    float64 `json:"cpuMs"`
	ThreadMs float64 `json:"threadMs"` // The part of the first member's busiest thread.
	Failed   int64   `json:"failed"`
}

func main() {
	flag.Parse()
	log.SetFlags(0)
	if *crowd != "" {
		beCrowd(flag.Arg(0))
		return
	}
	if *grownKeys%(resources*namespaces) != 0 {
		log.Fatalf("the number of grown keys must be a multiple of %d", resources*namespaces)
	}
	all, prepare := workloads, fill
	if *grownKeys > 0 {
		all, prepare = grownWorkloads, grow
	}
	chosen := matching(all, must(regexp.Compile(*only)))
	issueCertificates()
	if *restarts > 0 {
		compareRestarts()
		return
	}
	if *storms > 0 {
		compareStorms()
		return
	}
	clusters := make([]*cluster, flag.NArg())
	inParallel(len(clusters), func(number int) { clusters[number] = startCluster(number, planIn(flag.Arg(number))) })
	if *rates == "" {
		compareWorkloads(chosen, clusters, prepare)
	} else {
		compareSteadily(clusters)
	}
	for _, c := range clusters {
		c.stop()
	}
}

func planIn(text string) (p plan) {
	must(0, json.Unmarshal([]byte(text), &p))
	return p
}

func compareWorkloads(chosen []workload, clusters []*cluster, prepare func(*cluster)) {
	inParallel(len(clusters), func(number int) { prepare(clusters[number]) })
	for _, w := range chosen {
		takeSample := func(c *cluster) any { return measure(w, c) }
		printRounds(w.name, clusters, takeSample)
		if *bare != "" && strings.Contains(w.name, "new connection") {
			printRounds("bare", []*cluster{clusters[0], startBare(planIn(*bare))}, takeSample)
		}
	}
}

func printRounds(name string, clusters []*cluster, takeSample func(*cluster) any) {
	samples := make([][]any, *rounds)
	for round := range samples {
		for _, c := range clusters {
			samples[round] = append(samples[round], takeSample(c))
		}
	}
	must(0, json.NewEncoder(os.Stdout).Encode(map[string]any{"name": name, "rounds": samples}))
}

func matching(all []workload, pattern *regexp.Regexp) []workload {
	chosen := slices.DeleteFunc(slices.Clone(all), func(w workload) bool {
		isDenied := *rbac && (strings.HasPrefix(w.name, "snapshot") || strings.HasPrefix(w.name, "JSON"))
		return isDenied || !pattern.MatchString(w.name)
	})
	if len(chosen) == 0 {
		for _, w := range all {
			log.Print(w.name)
		}
		log.Fatalf("none of these workloads matches %q", pattern)
	}
	return chosen
}

func measure(w workload, c *cluster) sample {
	if *first {
		c.restartAll()
	}
	before, threadsBefore := c.cpuSeconds(), c.threadSeconds()
	rate := w.run(c)
	busiest := 0.0
	for thread, seconds := range c.threadSeconds() {
		busiest = max(busiest, seconds-threadsBefore[thread])
	}
	msPerCall := 1000 / float64(max(1, successes.Swap(0)))
	return sample{rate, (c.cpuSeconds() - before) * msPerCall, busiest * msPerCall, failures.Swap(0)}
}

func inParallel(count int, work func(number int)) {
	var workers sync.WaitGroup
	for number := range count {
		workers.Go(func() { work(number) })
	}
	workers.Wait()
}

// repeat keeps that many calls in flight, and returns the successful ones per second. Each call gets its worker's number and one of its own.
func repeat(inFlight int, call func(within context.Context, worker, n int) error) (perSecond float64) {
	if *first {
		within, cancel := context.WithTimeout(background, 5*time.Minute)
		defer cancel()
		began := time.Now()
		must(0, call(within, 0, 1))
		successes.Add(1)
		return 1 / time.Since(began).Seconds()
	}
	var next atomic.Int64
	for _, length := range []time.Duration{*span / 2, *span} {
		var done atomic.Int64
		began := time.Now()
		inParallel(inFlight, func(worker int) {
			for time.Since(began) < length {
				within, cancel := context.WithTimeout(background, 20*time.Second)
				if err := call(within, worker, int(next.Add(1))); err == nil {
					done.Add(1)
					successes.Add(1)
				} else if failures.Add(1) == 1 {
					fmt.Fprintln(os.Stderr, "a call failed:", err)
				}
				cancel()
			}
		})
		perSecond = float64(done.Load()) / time.Since(began).Seconds()
	}
	return perSecond
}
