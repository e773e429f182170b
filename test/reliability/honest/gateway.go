// A client of the JSON gateway.
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net"
	"net/http"
)

type object = map[string]any

type keyValue struct{ Key, Value []byte }

// reply has the fields of all responses that the scenarios check.
type reply struct {
	Succeeded bool
	Kvs       []keyValue
	Error     any
	Result    struct {
		Created, Canceled bool
		Events            []struct{ Kv keyValue }
	}
}

type gateway struct {
	client http.Client
	url    string
}

// gateway returns a client that uses one HTTP/2 connection, or one HTTP/1.1 connection per concurrent call.
func (l *link) gateway(usesHTTP2 bool) gateway {
	transport := &http.Transport{
		TLSClientConfig:   tlsConfig().Clone(),
		ForceAttemptHTTP2: usesHTTP2,
		DialContext:       func(ctx context.Context, _, address string) (net.Conn, error) { return l.dial(ctx, address) },
	}
	made := gateway{http.Client{Transport: transport}, "https://" + anyEndpoint() + "/v3/"}
	made.call("kv/range", object{"key": []byte(prefix)})
	return made
}

func (g gateway) open(path string, body object) io.ReadCloser {
	text, err := json.Marshal(body)
	check(path, err)
	request, err := http.NewRequestWithContext(ctx, "POST", g.url+path, bytes.NewReader(text))
	check(path, err)
	// Otherwise Go would retry a refused stream, which most HTTP clients do not.
	request.GetBody = nil
	response, err := g.client.Do(request)
	check(path, err)
	if response.StatusCode != http.StatusOK {
		text, _ = io.ReadAll(response.Body)
		require(false, "%s: %s: %s", path, response.Status, text)
	}
	return response.Body
}

func (g gateway) call(path string, body object) (result reply) {
	response := g.open(path, body)
	defer response.Close()
	text, err := io.ReadAll(response)
	check(path, err)
	check(path, json.Unmarshal(text, &result))
	return result
}

// watch watches the scenario's keys. The returned function waits for the first count of them, in order.
func (g gateway) watch() func(count int) {
	keys := object{"key": []byte(prefix), "range_end": []byte(prefix + "~")}
	lines := json.NewDecoder(g.open("watch", object{"create_request": keys}))
	next := func() (line reply) {
		check("JSON watch", lines.Decode(&line))
		require(line.Error == nil && !line.Result.Canceled, "the JSON watch ended: %v", line.Error)
		return line
	}
	require(next().Result.Created, "the JSON watch was not created")
	return func(count int) {
		for i := 0; i < count; {
			for _, event := range next().Result.Events {
				require(string(event.Kv.Key) == key(i), "the JSON watch got %s instead of %s", event.Kv.Key, key(i))
				i++
			}
		}
	}
}
