// Plays one role against one member, and prints one report as JSON. The roles are the loads, the light client,
// the reader of the member's state, and the cleanup. It stops when its standard input closes. trial.mjs runs it.
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

var (
	endpoint   = flag.String("endpoint", "", "host:port of the member")
	size       = flag.Int("size", 0, "the size of the load")
	isOverload = flag.Bool("overload", false, "the member may reject the load, which then goes on")
)

var roles = map[string]func(){
	"watchedDelete":  watchedDelete,
	"readTxn":        readTxn,
	"deleteTxn":      deleteTxn,
	"jsonList":       jsonList,
	"pausedWatchers": pausedWatchers,
	"putBurst":       putBurst,
	"leases":         leases,
	"watchers":       watchers,
	"connections":    connections,
	"smallKeys":      smallKeys,
	"longKeys":       longKeys,
	"leasedKeys":     leasedKeys,
	"revisions":      revisions,
	"cleanUp":        cleanUp,
	"light":          light,
	"state":          state,
}

// trial.mjs describes the fields. The lock is never released once the report is printed.
var report struct {
	sync.Mutex `json:"-"`
	Fault      string
	Errors     int
	FirstError string
	Reached    int64
	Note       string
	State      string
}

// How many leases, watchers, connections or puts the member has accepted.
var reached atomic.Int64

var (
	inputClosed = make(chan struct{})
	// It is closed at the first error of an overload.
	rejected = make(chan struct{})
)

func main() {
	flag.Parse()
	go func() {
		io.Copy(io.Discard, os.Stdin)
		close(inputClosed)
		// The light client first completes its checks.
		require(flag.Arg(0) == "light", "the load was interrupted")
	}()
	roles[flag.Arg(0)]()
	finish("")
}

func finish(fault string) {
	report.Lock()
	report.Fault, report.Reached = fault, reached.Load()
	json.NewEncoder(os.Stdout).Encode(&report)
	os.Exit(0)
}

// require fails the trial, even in an overload.
func require(condition bool, format string, arguments ...any) {
	if !condition {
		finish(fmt.Sprintf(format, arguments...))
	}
}

// check is for calls that must succeed even in an overload.
func check(what string, err error) {
	require(err == nil, "%s: %v", what, err)
}

// served is for calls that the member may reject in an overload, and only then.
func served(what string, err error) bool {
	if err == nil {
		return true
	}
	require(*isOverload, "%s: %v", what, err)
	report.Lock()
	defer report.Unlock()
	if report.Errors++; report.Errors == 1 {
		report.FirstError = fmt.Sprintf("%s: %v", what, err)
		close(rejected)
	}
	return false
}

// hold keeps an overload in place, so that the light client also meets the member's reaction to it.
func hold() {
	if *isOverload {
		time.Sleep(3 * time.Second)
	}
}

// each makes one call for every number below count, with that many workers.
func each(count, workers int, call func(i int)) {
	var next atomic.Int64
	var group sync.WaitGroup
	for range workers {
		group.Go(func() {
			for i := int(next.Add(1)) - 1; i < count; i = int(next.Add(1)) - 1 {
				call(i)
			}
		})
	}
	group.Wait()
}
