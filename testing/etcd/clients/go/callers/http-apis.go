package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
)

// What a program does with a store over HTTP, in the cheapest way that the store offers. All reads are linearizable.
type httpAPI interface {
	// Returns the name and the value of the header that logs a request in.
	login(c *httpClient, user, password string) (string, string)
	put(ctx context.Context, c *httpClient, key string, value []byte) error
	// Returns the body as it is, so that no system pays for the time in which the callers would decode it.
	get(ctx context.Context, c *httpClient, key string) (reply, error)
	increment(ctx context.Context, c *httpClient, key string) error
	// Waits until the key is newer than in the reply of `get`, and returns its value.
	poll(ctx context.Context, c *httpClient, key string, known reply) ([]byte, error)
}

var httpAPIs = map[string]httpAPI{"plain": plainAPI{}, "gateway": gatewayAPI{}, "consul": consulAPI{}}

type plainAPI struct{}

func (plainAPI) login(_ *httpClient, user, password string) (string, string) {
	return "Authorization", "Basic " + base64.StdEncoding.EncodeToString([]byte(user+":"+password))
}

func (plainAPI) put(ctx context.Context, c *httpClient, key string, value []byte) error {
	_, err := c.call(ctx, "PUT", "/v1/kv/"+key, value)
	return err
}

func (plainAPI) get(ctx context.Context, c *httpClient, key string) (reply, error) {
	return c.call(ctx, "GET", "/v1/kv/"+key, nil)
}

func (plainAPI) increment(ctx context.Context, c *httpClient, key string) error {
	_, err := c.call(ctx, "POST", "/v1/kv/"+key+"?add=1&ttl=1h", nil)
	return err
}

func (plainAPI) poll(ctx context.Context, c *httpClient, key string, known reply) ([]byte, error) {
	got, err := c.call(ctx, "GET", "/v1/kv/"+key+"?wait=2m", nil, "If-None-Match", known.header.Get("ETag"))
	return got.body, err
}

type consulAPI struct{}

// Consul has no passwords. The benchmark makes the password its token.
func (consulAPI) login(_ *httpClient, _, password string) (string, string) {
	return "X-Consul-Token", password
}

func (consulAPI) put(ctx context.Context, c *httpClient, key string, value []byte) error {
	_, err := c.call(ctx, "PUT", "/v1/kv/"+key, value)
	return err
}

func (consulAPI) get(ctx context.Context, c *httpClient, key string) (reply, error) {
	return c.call(ctx, "GET", "/v1/kv/"+key+"?consistent&raw", nil)
}

func (api consulAPI) increment(ctx context.Context, c *httpClient, key string) error {
	for {
		got, err := api.get(ctx, c, key)
		if err != nil {
			return err
		}
		done, err := c.call(ctx, "PUT", "/v1/kv/"+key+"?cas="+got.header.Get("X-Consul-Index"), plusOne(got.body))
		if err != nil || bytes.HasPrefix(done.body, []byte("true")) {
			return err
		}
	}
}

func (consulAPI) poll(ctx context.Context, c *httpClient, key string, known reply) ([]byte, error) {
	got, err := c.call(ctx, "GET", "/v1/kv/"+key+"?consistent&raw&wait=2m&index="+known.header.Get("X-Consul-Index"), nil)
	return got.body, err
}

type gatewayAPI struct{}

type object = map[string]any

type gatewayPair struct {
	Value       []byte
	ModRevision int64 `json:"mod_revision,string"`
}

type gatewayRange struct{ Kvs []gatewayPair }

func (gatewayAPI) login(c *httpClient, user, password string) (string, string) {
	got := must(c.call(background, "POST", "/v3/auth/authenticate", must(json.Marshal(object{"name": user, "password": password}))))
	return "Authorization", parse[struct{ Token string }](got.body).Token
}

func (gatewayAPI) put(ctx context.Context, c *httpClient, key string, value []byte) error {
	_, err := c.call(ctx, "POST", "/v3/kv/put", must(json.Marshal(gatewayRequest{Key: []byte(key), Value: value})))
	return err
}

func (gatewayAPI) get(ctx context.Context, c *httpClient, key string) (reply, error) {
	got, err := c.call(ctx, "POST", "/v3/kv/range", must(json.Marshal(gatewayRequest{Key: []byte(key)})))
	if err == nil && !bytes.Contains(got.body, []byte(`"value"`)) {
		err = errors.New("a value is missing")
	}
	return got, err
}

// A transaction that fails reads the counter for the next attempt.
func (api gatewayAPI) increment(ctx context.Context, c *httpClient, key string) error {
	got, err := api.get(ctx, c, key)
	if err != nil {
		return err
	}
	for pair := parse[gatewayRange](got.body).Kvs[0]; ; {
		got, err = c.call(ctx, "POST", "/v3/kv/txn", must(json.Marshal(object{
			"compare": []object{{"key": []byte(key), "target": "MOD", "mod_revision": pair.ModRevision}},
			"success": []object{{"request_put": gatewayRequest{Key: []byte(key), Value: plusOne(pair.Value)}}},
			"failure": []object{{"request_range": gatewayRequest{Key: []byte(key)}}},
		})))
		if err != nil {
			return err
		}
		done := parse[struct {
			Succeeded bool
			Responses []struct {
				Range gatewayRange `json:"response_range"`
			}
		}](got.body)
		if done.Succeeded {
			return nil
		}
		pair = done.Responses[0].Range.Kvs[0]
	}
}

// The gateway has no long polls. This opens a watch, and closes it after its first event.
func (gatewayAPI) poll(ctx context.Context, c *httpClient, key string, known reply) ([]byte, error) {
	watch := object{"key": []byte(key), "start_revision": parse[gatewayRange](known.body).Kvs[0].ModRevision + 1}
	response, err := c.open(ctx, "POST", "/v3/watch", must(json.Marshal(object{"create_request": watch})))
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	for lines := bufio.NewScanner(response.Body); lines.Scan() && response.StatusCode == http.StatusOK; {
		message := parse[struct {
			Result struct{ Events []struct{ Kv gatewayPair } }
		}](lines.Bytes())
		if events := message.Result.Events; len(events) > 0 {
			return events[0].Kv.Value, nil
		}
	}
	return nil, fmt.Errorf("a watch ended without an event, and with the status %s", response.Status)
}

func plusOne(number []byte) []byte {
	return []byte(strconv.Itoa(must(strconv.Atoi(string(number))) + 1))
}

func parse[T any](text []byte) (result T) {
	check(json.Unmarshal(text, &result))
	return result
}
