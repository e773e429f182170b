// The pods, and the ways in which an API server writes, reads, lists and watches them.

package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"log"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	prefix       = "/registry/pods/"
	loaders      = 100
	stepDeadline = 10 * time.Minute
)

type pods struct {
	value string
	// The revision at which each pod was last seen.
	revisions []atomic.Int64
}

func newPods(count, size int) *pods {
	value := make([]byte, size)
	rand.Read(value)
	return &pods{string(value), make([]atomic.Int64, count)}
}

// key spreads the pods over namespaces, so that a list does not read them in the order of the file.
func key(pod int) string { return fmt.Sprintf("%snamespace-%03d/pod-%07d", prefix, pod%100, pod) }

// update writes a pod if its revision is unchanged, and otherwise reads it.
func (p *pods) update(within context.Context, client *clientv3.Client, pod int) error {
	response, err := client.Txn(within).If(clientv3.Compare(clientv3.ModRevision(key(pod)), "=", p.revisions[pod].Load())).
		Then(clientv3.OpPut(key(pod), p.value)).Else(clientv3.OpGet(key(pod))).Commit()
	if err != nil {
		return err
	}
	if response.Succeeded {
		p.revisions[pod].Store(response.Header.Revision)
	} else {
		p.revisions[pod].Store(response.Responses[0].GetResponseRange().Kvs[0].ModRevision)
	}
	return nil
}

func (p *pods) load(client *clientv3.Client) {
	within, cancel := context.WithTimeout(background, stepDeadline)
	defer cancel()
	var next atomic.Int64
	var writers sync.WaitGroup
	for range loaders {
		writers.Go(func() {
			for pod := int(next.Add(1)) - 1; pod < len(p.revisions); pod = int(next.Add(1)) - 1 {
				must(p.update(within, client, pod))
			}
		})
	}
	writers.Wait()
}

func (p *pods) listInPages(client *clientv3.Client, limit int64) {
	within, cancel := context.WithTimeout(background, stepDeadline)
	defer cancel()
	from, revision, count := prefix, int64(0), 0
	for {
		page, err := client.Get(within, from, clientv3.WithRange(clientv3.GetPrefixRangeEnd(prefix)),
			clientv3.WithLimit(limit), clientv3.WithRev(revision))
		must(err)
		if count += len(page.Kvs); !page.More {
			break
		}
		if from = string(page.Kvs[len(page.Kvs)-1].Key) + "\x00"; revision == 0 {
			revision = page.Header.Revision
		}
	}
	p.requireAll(count)
}

func (p *pods) listByStream(client *clientv3.Client) {
	within, cancel := context.WithTimeout(background, stepDeadline)
	defer cancel()
	chunks, err := client.GetStream(within, prefix, clientv3.WithPrefix())
	must(err)
	count := 0
	for chunk := range chunks {
		must(chunk.Err())
		count += len(chunk.Kvs)
	}
	p.requireAll(count)
}

func (p *pods) requireAll(count int) {
	if count != len(p.revisions) {
		log.Fatalf("the list has %d of %d pods", count, len(p.revisions))
	}
}

// watch receives every change with its previous value, until the program ends.
func (p *pods) watch(client *clientv3.Client) {
	events := client.Watch(background, prefix, clientv3.WithPrefix(), clientv3.WithPrevKV())
	go func() {
		for response := range events {
			must(response.Err())
		}
	}()
}
