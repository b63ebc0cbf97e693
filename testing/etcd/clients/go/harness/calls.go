package main

import (
	"context"
	"encoding/json"
	"io"
	"log"
	"os"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
)

// The types are those of testing/fault-injection/clients/go-store.ts.
type request struct {
	ID        int
	TimeoutMs int
	Action    action
}

type action struct {
	Kind, Subject, Value string
	Expected             *string
	Pair                 bool
}

type object = map[string]any

// attempt is the last gRPC call for one request. The library repeats some calls by itself.
type attempt struct {
	peer peer.Peer
	err  error
}

type attemptKey struct{}

// serveCalls reads requests as lines of JSON, performs them concurrently, and prints each response as a line.
func serveCalls(endpoints []string) {
	client := connect(endpoints, grpc.WithChainUnaryInterceptor(noteAttempt))
	for input := json.NewDecoder(os.Stdin); ; {
		var next request
		err := input.Decode(&next)
		if err == io.EOF {
			return
		}
		check(err)
		// One write for each line, so that lines do not mix.
		go func() { must(os.Stdout.Write(append(must(json.Marshal(respond(client, next))), '\n'))) }()
	}
}

func noteAttempt(ctx context.Context, method string, in, out any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
	last := ctx.Value(attemptKey{}).(*attempt)
	last.err = invoke(ctx, method, in, out, conn, append([]grpc.CallOption{grpc.Peer(&last.peer)}, options...)...)
	return last.err
}

func respond(client *clientv3.Client, given request) object {
	var last attempt
	ctx := context.WithValue(context.Background(), attemptKey{}, &last)
	ctx, cancel := context.WithTimeout(ctx, time.Duration(given.TimeoutMs)*time.Millisecond)
	defer cancel()
	answer, err := perform(ctx, client, given.Action)
	if err == nil {
		return object{"id": given.ID, "answer": answer}
	}
	failure := object{"code": status.Code(last.err), "message": err.Error(), "endpoint": ""}
	if last.peer.Addr != nil {
		failure["endpoint"] = last.peer.Addr.String()
	}
	return object{"id": given.ID, "failure": failure}
}

func perform(ctx context.Context, client *clientv3.Client, given action) (object, error) {
	if given.Pair {
		log.Fatal("this client has no calls for pairs of keys; use a mix without them")
	}
	result, err := client.Do(ctx, operationOf(given))
	switch {
	case err != nil:
		return nil, err
	case result.Get() != nil:
		return object{"revision": result.Get().Header.Revision, "status": statusOf(result.Get().Kvs)}, nil
	case result.Put() != nil:
		return object{"revision": result.Put().Header.Revision}, nil
	case result.Del() != nil:
		return object{"revision": result.Del().Header.Revision, "deleted": result.Del().Deleted}, nil
	}
	txn := result.Txn()
	answer := object{"revision": txn.Header.Revision, "succeeded": txn.Succeeded}
	if !txn.Succeeded {
		answer["status"] = statusOf(txn.Responses[0].GetResponseRange().Kvs)
	}
	return answer, nil
}

func operationOf(given action) clientv3.Op {
	key := given.Subject
	switch given.Kind {
	case "get":
		return clientv3.OpGet(key)
	case "put":
		return clientv3.OpPut(key, given.Value)
	case "delete":
		return clientv3.OpDelete(key)
	}
	unchanged := clientv3.Compare(clientv3.Version(key), "=", 0)
	if given.Expected != nil {
		unchanged = clientv3.Compare(clientv3.Value(key), "=", *given.Expected)
	}
	put, get := clientv3.OpPut(key, given.Value), clientv3.OpGet(key)
	return clientv3.OpTxn([]clientv3.Cmp{unchanged}, []clientv3.Op{put}, []clientv3.Op{get})
}

func statusOf(found []*mvccpb.KeyValue) object {
	if len(found) == 0 {
		return object{"value": nil, "version": 0, "modRevision": 0}
	}
	return object{"value": string(found[0].Value), "version": found[0].Version, "modRevision": found[0].ModRevision}
}
