package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	mathrand "math/rand/v2"
	"net"
	"net/http"
	"net/http/httptrace"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
)

// No store tells a client that its poll waits. So the put comes this long after the last poll was sent.
const pollsSettle = 400 * time.Millisecond

// The kinds of load for a task with an API.
var httpKinds = map[string]func(*httpStore) load{
	"put":       func(s *httpStore) load { s.fill(); return load{measured: s.put} },
	"get":       func(s *httpStore) load { s.fill(); return load{measured: s.get} },
	"get50":     func(s *httpStore) load { s.fill(); return load{measured: s.putOrGet} },
	"increment": (*httpStore).increment,
	"polls":     (*httpStore).polls,
}

type httpStore struct {
	task
	api    httpAPI
	client *httpClient
}

func connectHTTP(given task) *httpStore {
	s := &httpStore{task: given, api: httpAPIs[given.API], client: newHTTPClient(given, nil)}
	if given.User != "" {
		name, value := s.api.login(s.client, given.User, given.Password)
		s.client.login = []string{name, value}
	}
	return s
}

// Consul allows no slash at the start of a key.
func (s *httpStore) key(n int) string {
	return keyOf(n, s.Keys)[1:]
}

func (s *httpStore) fill() {
	forEach(s.Keys, 50, func(n int) { check(s.put(background, 0, n)) })
}

func (s *httpStore) put(ctx context.Context, _, n int) error {
	return s.api.put(ctx, s.client, s.key(n), s.Values[n%len(s.Values)])
}

func (s *httpStore) get(ctx context.Context, _, n int) error {
	got, err := s.api.get(ctx, s.client, s.key(n))
	if err == nil && len(got.body) < s.ValueBytes {
		return errors.New("a value is too short")
	}
	return err
}

func (s *httpStore) putOrGet(ctx context.Context, caller, n int) error {
	if mathrand.N(2) == 0 {
		return s.put(ctx, caller, n)
	}
	return s.get(ctx, caller, n)
}

func (s *httpStore) increment() load {
	check(s.api.put(background, s.client, "requests", []byte("0")))
	return load{measured: func(ctx context.Context, _, _ int) error { return s.api.increment(ctx, s.client, "requests") }}
}

// One caller puts a key, and waits until each poll has the value. With `Clients`, the polls come from so many addresses.
func (s *httpStore) polls() load {
	const key = "setting"
	check(s.api.put(background, s.client, key, []byte("0")))
	clients := []*httpClient{s.client}
	for at := 1; at < s.Clients; at++ {
		client := newHTTPClient(s.task, &net.TCPAddr{IP: net.IPv4(127, 1, byte(at/250), byte(at%250+1))})
		client.login = s.client.login
		clients = append(clients, client)
	}
	answers := make(chan error, s.Keys)
	open := func(ctx context.Context, _, n int) error {
		known := must(s.api.get(ctx, s.client, key))
		var unsent sync.WaitGroup
		unsent.Add(s.Keys)
		for at := range s.Keys {
			go func() {
				sent := sync.OnceFunc(unsent.Done)
				defer sent()
				trace := &httptrace.ClientTrace{WroteRequest: func(httptrace.WroteRequestInfo) { sent() }}
				value, err := s.api.poll(httptrace.WithClientTrace(ctx, trace), clients[at%len(clients)], key, known)
				if err == nil && string(value) != strconv.Itoa(n) {
					err = fmt.Errorf("a poll got %.100q, and not %d", value, n)
				}
				answers <- err
			}()
		}
		unsent.Wait()
		time.Sleep(pollsSettle)
		return nil
	}
	return load{before: open, measured: func(ctx context.Context, _, n int) (err error) {
		check(s.api.put(ctx, s.client, key, []byte(strconv.Itoa(n))))
		for range s.Keys {
			if failure := <-answers; failure != nil {
				err = failure
			}
		}
		return err
	}}
}

// It calls the endpoints in turn, and keeps its connections.
type httpClient struct {
	http.Client
	origins []string
	calls   atomic.Int64
	// The name and the value of a header, or nothing.
	login []string
}

type reply struct {
	header http.Header
	body   []byte
}

func newHTTPClient(given task, from net.Addr) *httpClient {
	c := &httpClient{Client: http.Client{Transport: &http.Transport{
		DialContext:         (&net.Dialer{LocalAddr: from}).DialContext,
		TLSClientConfig:     tlsOf(given),
		ForceAttemptHTTP2:   given.HTTP2,
		MaxIdleConnsPerHost: 2000,
		// Consul would spend its time on gzip.
		DisableCompression: true,
	}}}
	scheme := "http://"
	if given.TLSDirectory != "" {
		scheme = "https://"
	}
	for _, endpoint := range given.Endpoints {
		c.origins = append(c.origins, scheme+endpoint)
	}
	c.calls.Store(mathrand.N(int64(len(c.origins))))
	return c
}

// `headers` are names and values in turn.
func (c *httpClient) open(ctx context.Context, method, path string, body []byte, headers ...string) (*http.Response, error) {
	origin := c.origins[int(c.calls.Add(1))%len(c.origins)]
	request := must(http.NewRequestWithContext(ctx, method, origin+path, bytes.NewReader(body)))
	for headers = append(headers, c.login...); len(headers) > 0; headers = headers[2:] {
		request.Header.Set(headers[0], headers[1])
	}
	return c.Do(request)
}

// Reads the whole response, whose status must be a success.
func (c *httpClient) call(ctx context.Context, method, path string, body []byte, headers ...string) (reply, error) {
	response, err := c.open(ctx, method, path, body, headers...)
	if err != nil {
		return reply{}, err
	}
	defer response.Body.Close()
	got, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode >= http.StatusMultipleChoices {
		err = fmt.Errorf("%s %s got %s: %.200s", method, path, response.Status, got)
	}
	return reply{response.Header, got}, err
}
