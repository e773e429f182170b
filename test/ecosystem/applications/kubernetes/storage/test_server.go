// Package testserver takes the place of the package of this name in k8s.io/apiserver: Kubernetes' own tests of its storage layer then run on
// the etcd that the command in ETCD_COMMAND starts, a new one for each test.
package testserver

import (
	"bufio"
	"net"
	"net/url"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/kubernetes"
	"go.etcd.io/etcd/server/v3/embed"
	storagetesting "k8s.io/apiserver/pkg/storage/testing"
)

const ready = "ready to serve client requests"

// T is the name by which other packages know the type of a test.
type T = testing.TB

func freeURL(t testing.TB) url.URL {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	return url.URL{Scheme: "http", Host: listener.Addr().String()}
}

// newConfig chooses the addresses. Tests add TLS and the interval of progress notices.
func newConfig(t testing.TB) *embed.Config {
	config := embed.NewConfig()
	config.Dir = t.TempDir()
	config.ListenPeerUrls, config.ListenClientUrls = []url.URL{freeURL(t)}, []url.URL{freeURL(t)}
	config.AdvertisePeerUrls, config.AdvertiseClientUrls = config.ListenPeerUrls, config.ListenClientUrls
	return config
}

func flagsOf(config *embed.Config) []string {
	client, peer := config.ListenClientUrls[0].String(), config.ListenPeerUrls[0].String()
	flags := []string{
		"--data-dir", config.Dir,
		"--listen-client-urls", client, "--advertise-client-urls", client,
		"--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", "default=" + peer,
	}
	if interval := config.WatchProgressNotifyInterval; interval > 0 {
		flags = append(flags, os.Getenv("ETCD_PROGRESS_FLAG"), interval.String())
	}
	if tls := config.ClientTLSInfo; tls.CertFile != "" {
		flags = append(flags, "--cert-file", tls.CertFile, "--key-file", tls.KeyFile, "--trusted-ca-file", tls.TrustedCAFile)
	}
	return flags
}

// RunEtcd starts a member, and ends it with the test.
func RunEtcd(t testing.TB, changes ...func(*embed.Config)) *kubernetes.Client {
	t.Helper()
	config := newConfig(t)
	for _, change := range changes {
		change(config)
	}
	command := strings.Fields(os.Getenv("ETCD_COMMAND"))
	process := exec.Command(command[0], append(command[1:], flagsOf(config)...)...)
	log, err := process.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := process.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		process.Process.Kill()
		process.Wait()
	})
	awaitReady(t, bufio.NewScanner(log))
	return connect(t, config)
}

func awaitReady(t testing.TB, lines *bufio.Scanner) {
	var last string
	for lines.Scan() {
		last = lines.Text()
		if strings.Contains(last, ready) {
			go func() {
				for lines.Scan() {
				}
			}()
			return
		}
	}
	t.Fatalf("etcd ended before it was ready: %s", last)
}

func connect(t testing.TB, config *embed.Config) *kubernetes.Client {
	tls, err := config.ClientTLSInfo.ClientConfig()
	if err != nil {
		t.Fatal(err)
	}
	endpoints := []string{config.ListenClientUrls[0].String()}
	client, err := kubernetes.New(clientv3.Config{TLS: tls, Endpoints: endpoints, DialTimeout: 10 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	lists := storagetesting.NewKubernetesRecorder(client.Kubernetes)
	client.KV, client.Kubernetes = storagetesting.NewKVRecorder(client.KV, lists), lists
	return client
}
