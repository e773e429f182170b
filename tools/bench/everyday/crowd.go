package main

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"time"
)

const floodInFlight, floodLength = 500, 4 * time.Second

// helloDelay is when the clients of a late storm begin their handshakes. The member has accepted their connections by then.
const helloDelay = 2 * time.Second

// getOfMissingKey is the body of a gRPC call: five bytes of framing, and a RangeRequest for the key "x".
const getOfMissingKey = "\x00\x00\x00\x00\x03\x0a\x01x"

// beCrowd prints an empty line as each client begins, and its figures at the end. The clients of a storm stay connected until then.
// They cost less than the member does, because their key is P-256 and they verify no chain.
func beCrowd(url string) {
	certificate := must(tls.LoadX509KeyPair(file("crowd.crt"), file("crowd.key")))
	transport := &http.Transport{ForceAttemptHTTP2: true, TLSClientConfig: &tls.Config{Certificates: []tls.Certificate{certificate}, InsecureSkipVerify: true}}
	seen, began := figures{}, time.Now()
	if *crowd == "late storm" {
		transport.DialContext = func(within context.Context, network, address string) (net.Conn, error) {
			defer func() { time.Sleep(time.Until(began.Add(helloDelay))) }()
			return new(net.Dialer).DialContext(within, network, address)
		}
	}
	if *crowd != "flood" {
		inParallel(*storms, func(int) {
			fmt.Println()
			visit(transport, url)
		})
		seen["until all are served, ms"] = 1000 * time.Since(began).Seconds()
	} else {
		inParallel(floodInFlight, func(int) {
			fmt.Println()
			for time.Since(began) < floodLength {
				if connection := visit(transport, url); connection != nil {
					connection.Close()
				}
			}
		})
		seen["served, connections/s"] = float64(successes.Load()) / time.Since(began).Seconds()
	}
	seen["failed, connections"] = float64(failures.Load())
	must(0, json.NewEncoder(os.Stdout).Encode(seen))
}

func issueCrowdCertificate() {
	must(exec.Command("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-subj", "/CN=crowd",
		"-keyout", file("crowd.key"), "-out", file("crowd.crt"), "-CA", file("ca.crt"), "-CAkey", file("ca.key"), "-addext", "basicConstraints=CA:FALSE").Output())
}

// visit connects and makes one gRPC call, within the 20 s that gRPC allows a connection. It counts the outcome, and returns nil on failure.
func visit(transport *http.Transport, url string) *http.ClientConn {
	within, cancel := context.WithTimeout(background, 20*time.Second)
	defer cancel()
	connection, err := transport.NewClientConn(within, "https", strings.TrimPrefix(url, "https://"))
	if err == nil {
		if err = getOn(within, connection, url); err == nil {
			successes.Add(1)
			return connection
		}
		connection.Close()
	}
	if failures.Add(1) == 1 {
		fmt.Fprintln(os.Stderr, "a new connection failed:", err)
	}
	return nil
}

func getOn(within context.Context, connection *http.ClientConn, url string) error {
	request := must(http.NewRequestWithContext(within, "POST", url+"/etcdserverpb.KV/Range", strings.NewReader(getOfMissingKey)))
	request.Header = http.Header{"Content-Type": {"application/grpc"}, "Te": {"trailers"}}
	response, err := connection.RoundTrip(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if _, err = io.Copy(io.Discard, response.Body); err == nil && response.Trailer.Get("Grpc-Status") != "0" {
		return fmt.Errorf("the get failed: %v %v", response.Header, response.Trailer)
	}
	return err
}
