// Sends the calls of a Kubernetes API server through etcd's own Go client, for the benchmark's kubernetes
// section (../kubernetes.mjs). It reads one step per line of standard input, and prints its result as a line.
// Both are JSON.
//
//	api-server -endpoints URL,... -ca FILE -pods N
package main

import (
	"context"
	"encoding/json"
	"flag"
	"io"
	"log"
	"os"
	"strings"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

var (
	endpoints = flag.String("endpoints", "", "the members' client URLs")
	ca        = flag.String("ca", "", "the file of the members' CA")
	podCount  = flag.Int("pods", 50000, "the number of pods")
	podBytes  = flag.Int("size", 15000, "the bytes per pod")

	background = context.Background()
)

// A step is "load", "pages", "stream", "watch" or "steady".
type step struct {
	Do string
	// The pods per page.
	Limit int64
	// The steady load's rates per second, its length, and what happens meanwhile: "stream" or "compact".
	Gets, Updates, Seconds int
	During                 string
}

func main() {
	flag.Parse()
	pods := newPods(*podCount, *podBytes)
	calls, lists := connect(), connect()
	steps, results := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for {
		var next step
		err := steps.Decode(&next)
		if err == io.EOF {
			return
		}
		must(err)
		var result any = struct{}{}
		switch next.Do {
		case "load":
			pods.load(calls)
		case "pages":
			pods.listInPages(lists, next.Limit)
		case "stream":
			pods.listByStream(lists)
		case "watch":
			pods.watch(connect())
		case "steady":
			result = steady(pods, calls, lists, next)
		default:
			log.Fatalf("there is no step %q", next.Do)
		}
		must(results.Encode(result))
	}
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func connect() *clientv3.Client {
	tls, err := transport.TLSInfo{TrustedCAFile: *ca}.ClientConfig()
	must(err)
	client, err := clientv3.New(clientv3.Config{Endpoints: strings.Split(*endpoints, ","), TLS: tls, Logger: zap.NewNop()})
	must(err)
	currentRevision(client)
	return client
}

func currentRevision(client *clientv3.Client) int64 {
	limited, cancel := context.WithTimeout(background, time.Minute)
	defer cancel()
	response, err := client.Get(limited, "ready")
	must(err)
	return response.Header.Revision
}
