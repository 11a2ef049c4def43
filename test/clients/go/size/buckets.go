// Steps with buckets of keys and of objects.
package main

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"github.com/nats-io/nats.go/jetstream"
)

var (
	bucket   jetstream.KeyValue
	watchers []jetstream.KeyWatcher
	object   []byte
)

func createBucket(s step) any {
	config := jetstream.KeyValueConfig{Bucket: s.Name, Replicas: s.Stream.Replicas}
	bucket = patiently(func(try context.Context) (jetstream.KeyValue, error) { return js.CreateKeyValue(try, config) })
	return nil
}

func watch(s step) any {
	for range s.Count {
		watcher := must(bucket.WatchAll(context.Background()))
		for entry := range watcher.Updates() {
			if entry == nil {
				break
			}
		}
		watchers = append(watchers, watcher)
	}
	return nil
}

// put writes at a fixed rate, and expects each watcher to see each value.
func put(s step) any {
	began := time.Now()
	for n := range s.Count {
		time.Sleep(time.Until(began.Add(time.Duration(float64(n) / s.Rate * float64(time.Second)))))
		revision := must(bucket.Put(ctx, "key", letters(s.Bytes)))
		for _, watcher := range watchers {
			select {
			case entry := <-watcher.Updates():
				expect("revision", entry.Revision(), revision)
			case <-ctx.Done():
				check(ctx.Err())
			}
		}
	}
	return nil
}

func keys(s step) any {
	expect("keys", len(must(bucket.Keys(ctx))), s.Count)
	return nil
}

func putObjects(s step) any {
	config := jetstream.ObjectStoreConfig{Bucket: s.Name, Replicas: s.Stream.Replicas}
	store := patiently(func(try context.Context) (jetstream.ObjectStore, error) { return js.CreateObjectStore(try, config) })
	object = letters(s.Bytes)
	sideBySide(s.Count, s.Count, func(n int) { must(store.PutBytes(ctx, fmt.Sprint(n), object)) })
	return nil
}

func getObjects(s step) any {
	store := must(js.ObjectStore(ctx, s.Name))
	for n := range s.Count {
		expect("the object is whole", bytes.Equal(must(store.GetBytes(ctx, fmt.Sprint(n))), object), true)
	}
	return nil
}
