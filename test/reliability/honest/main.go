// Sends one scenario of heavy but honest traffic, and exits with status 1 at the first failure. Like real
// applications, it never retries a call beyond what etcd's client does by itself. run.mjs builds and runs it.
package main

import (
	"context"
	"flag"
	"fmt"
	"math/rand"
	"os"
	"strings"
	"sync"
	"time"
)

var (
	endpoints    = flag.String("endpoints", "", "host:port of each member")
	certificates = flag.String("certificates", "", "the directory with cert.pem and key.pem")
	seed         = flag.Int64("seed", 1, "chooses the counts and sizes")
	isShort      = flag.Bool("short", false, "sends less, and pauses briefly")
)

var scenarios = map[string]func(){
	"largePuts":     largePuts,
	"smallCalls":    smallCalls,
	"jsonBursts":    jsonBursts,
	"pausedClients": pausedClients,
	"largeDelete":   largeDelete,
	"massReconnect": massReconnect,
	"raisedFlags":   raisedFlags,
}

const scenarioTimeout = 5 * time.Minute

var (
	ctx context.Context
	// Only the main goroutine draws from it, so that a seed always gives the same traffic.
	random *rand.Rand
	// All keys of the scenario begin with it.
	prefix string
)

func main() {
	flag.Parse()
	var cancel func()
	ctx, cancel = context.WithTimeout(context.Background(), scenarioTimeout)
	defer cancel()
	random = rand.New(rand.NewSource(*seed))
	prefix = "/" + flag.Arg(0) + "/"
	scenarios[flag.Arg(0)]()
}

var failing sync.Mutex

func require(condition bool, format string, arguments ...any) {
	if condition {
		return
	}
	failing.Lock()
	fmt.Fprintf(os.Stderr, format+"\n", arguments...)
	os.Exit(1)
}

func check(what string, err error) {
	require(err == nil, "%s: %v", what, err)
}

// about returns a number that is up to a quarter above the one for this form of the suite.
func about(short, long int) int {
	if *isShort {
		long = short
	}
	return long + random.Intn(long/4+1)
}

// together runs all calls at once, and waits for them.
func together(count int, call func(i int)) {
	var group sync.WaitGroup
	for i := range count {
		group.Go(func() { call(i) })
	}
	group.Wait()
}

func key(i int) string {
	return fmt.Sprintf("%s%07d", prefix, i)
}

func valueOf(size int) string {
	bytes := make([]byte, size)
	random.Read(bytes)
	return string(bytes)
}

func anyEndpoint() string {
	all := strings.Split(*endpoints, ",")
	return all[random.Intn(len(all))]
}
