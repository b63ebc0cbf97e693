// Package main uses two API servers of Kubernetes until its input is closed. It writes through the first server,
// watches through the second, and lists through both.
package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	typed "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"
)

const (
	namespace = "relevo"
	writers   = 8
	// Each writer deletes the others.
	keepOneOf    = 4
	pageSize     = 100
	reportEvery  = 200 * time.Millisecond
	eventsWithin = 30 * time.Second
)

var ctx = context.Background()

// The arguments are the addresses of the two servers, and a token of an administrator.
func main() {
	tally := newTally()
	first, second := connect(os.Args[1], os.Args[3], tally), connect(os.Args[2], os.Args[3], tally)
	own := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: namespace}}
	_, err := first.CoreV1().Namespaces().Create(ctx, own, metav1.CreateOptions{})
	check(err)
	cached := watch(second, tally)

	work(first.CoreV1().ConfigMaps(namespace), second.CoreV1().ConfigMaps(namespace), tally)

	tally.awaitEvents(eventsWithin)
	written := tally.keptObjects()
	for what, found := range map[string]map[string]string{
		"the first server":  list(first.CoreV1().ConfigMaps(namespace), tally),
		"the second server": list(second.CoreV1().ConfigMaps(namespace), tally),
		"the informer":      statesIn(cached),
	} {
		tally.requireAll(what, written, found)
		tally.requireAll("the list of what was written", found, written)
	}
	tally.print()
}

func connect(address, token string, tally *tally) *kubernetes.Clientset {
	client, err := kubernetes.NewForConfig(&rest.Config{
		Host:        address,
		BearerToken: token,
		// The server has made its certificate itself.
		TLSClientConfig: rest.TLSClientConfig{Insecure: true},
		// No limit of its own.
		QPS:           -1,
		WrapTransport: tally.countRequests,
	})
	check(err)
	return client
}

// watch starts an informer, and returns its cache.
func watch(client kubernetes.Interface, tally *tally) cache.Store {
	factory := informers.NewSharedInformerFactoryWithOptions(client, 0, informers.WithNamespace(namespace))
	informer := factory.Core().V1().ConfigMaps().Informer()
	check(informer.SetWatchErrorHandler(func(_ *cache.Reflector, err error) { tally.fail("watch", err) }))
	_, err := informer.AddEventHandler(cache.ResourceEventHandlerFuncs{
		AddFunc:    func(object any) { tally.saw(changeTo(object.(*corev1.ConfigMap))) },
		UpdateFunc: func(_, object any) { tally.saw(changeTo(object.(*corev1.ConfigMap))) },
		DeleteFunc: func(object any) { tally.saw(deletionOf(object.(*corev1.ConfigMap).Name)) },
	})
	check(err)
	factory.Start(ctx.Done())
	factory.WaitForCacheSync(ctx.Done())
	return informer.GetStore()
}

// work returns when the input is closed and all requests are answered.
func work(first, second typed.ConfigMapInterface, tally *tally) {
	running, stop := context.WithCancel(ctx)
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		stop()
	}()
	var tasks sync.WaitGroup
	repeat := func(task func(round int)) {
		tasks.Go(func() {
			for round := 0; running.Err() == nil; round++ {
				task(round)
			}
		})
	}
	for writer := range writers {
		repeat(func(round int) {
			name := fmt.Sprintf("%d-%d", writer, round)
			tally.fail("write", write(first, tally, name, round%keepOneOf == 0))
		})
	}
	for _, client := range []typed.ConfigMapInterface{first, second} {
		repeat(func(int) {
			written := tally.keptObjects()
			tally.requireAll("a list", written, list(client, tally))
		})
	}
	repeat(func(int) {
		tally.print()
		time.Sleep(reportEvery)
	})
	tasks.Wait()
}

// write creates and changes an object. Then it deletes it, or keeps it.
func write(client typed.ConfigMapInterface, tally *tally, name string, isKept bool) error {
	object := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: name}, Data: map[string]string{"text": "old"}}
	object, err := client.Create(ctx, object, metav1.CreateOptions{})
	if err != nil {
		return err
	}
	tally.wrote(changeTo(object))
	object.Data["text"] = "new"
	object, err = client.Update(ctx, object, metav1.UpdateOptions{})
	if err != nil {
		return err
	}
	tally.wrote(changeTo(object))
	if isKept {
		tally.keep(object.Name, stateOf(object))
		return nil
	}
	if err := client.Delete(ctx, name, metav1.DeleteOptions{}); err != nil {
		return err
	}
	tally.wrote(deletionOf(name))
	return nil
}

// list returns the state of each object, by name. It reads in pages, which must all be of one revision.
func list(client typed.ConfigMapInterface, tally *tally) map[string]string {
	found := map[string]string{}
	revision, next := "", ""
	for {
		page, err := client.List(ctx, metav1.ListOptions{Limit: pageSize, Continue: next})
		if err != nil {
			tally.fail("list", err)
			return found
		}
		if revision != "" && page.ResourceVersion != revision {
			tally.fail("list", fmt.Errorf("a page of revision %s after one of %s", page.ResourceVersion, revision))
		}
		for _, object := range page.Items {
			if _, isDouble := found[object.Name]; isDouble {
				tally.fail("list", fmt.Errorf("%s is on two pages", object.Name))
			}
			found[object.Name] = stateOf(&object)
		}
		revision, next = page.ResourceVersion, page.Continue
		if next == "" {
			tally.listed()
			return found
		}
	}
}

func statesIn(store cache.Store) map[string]string {
	found := map[string]string{}
	for _, object := range store.List() {
		found[object.(*corev1.ConfigMap).Name] = stateOf(object.(*corev1.ConfigMap))
	}
	return found
}

func stateOf(object *corev1.ConfigMap) string {
	return fmt.Sprintf("%s at revision %s", object.Data["text"], object.ResourceVersion)
}

func changeTo(object *corev1.ConfigMap) string {
	return object.Name + ": " + stateOf(object)
}
