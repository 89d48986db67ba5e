// Loads etcd or NATS JetStream through its own Go client, over one connection, for
// test/bench/peers. Prints "begin" after the warm-up, and the latencies as JSON at the end.
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"os"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	etcd "go.etcd.io/etcd/client/v3"
)

const keys = 1000

var payload = bytes.Repeat([]byte("x"), 256)

// A write returns when a majority has the payload on disk.
type write func(key string) error

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func connect(system, address string) write {
	if system == "etcd" {
		client, value := must(etcd.New(etcd.Config{Endpoints: []string{address}})), string(payload)
		return func(key string) error {
			_, err := client.Put(context.Background(), "bench-"+key, value)
			return err
		}
	}
	stream := must(jetstream.New(must(nats.Connect(address)), jetstream.WithDefaultTimeout(time.Minute)))
	return func(key string) error {
		_, err := stream.Publish(context.Background(), "BENCH."+key, payload)
		return err
	}
}

// Makes the calls that are due during the given time, and returns when all have ended. A call
// waits while inFlight others are running, and is told when it was due.
func pace(perSecond, inFlight int, total time.Duration, call func(due time.Time)) {
	var running sync.WaitGroup
	slots := make(chan struct{}, inFlight)
	started, step := time.Now(), time.Second/time.Duration(perSecond)
	for due := started; due.Sub(started) < total; due = due.Add(step) {
		if time.Until(due) > 0 {
			// The clients in Node wake up each millisecond too.
			time.Sleep(max(time.Until(due), time.Millisecond))
		}
		slots <- struct{}{}
		running.Go(func() {
			call(due)
			<-slots
		})
	}
	running.Wait()
}

func main() {
	system := flag.String("system", "etcd", "etcd or nats")
	address := flag.String("address", "", "host:port of the leader")
	inFlight := flag.Int("in-flight", 1, "concurrent calls")
	perSecond := flag.Int("per-second", 0, "a fixed rate instead of a fixed number of calls")
	warmUp := flag.Duration("warm-up", 0, "time that does not count")
	duration := flag.Duration("duration", time.Second, "time that counts")
	flag.Parse()

	write := connect(*system, *address)
	var next atomic.Int64
	var lock sync.Mutex
	var millis []float64
	call := func(started time.Time) {
		must(0, write(strconv.Itoa(int(next.Add(1)%keys))))
		lock.Lock()
		defer lock.Unlock()
		millis = append(millis, time.Since(started).Seconds()*1000)
	}
	var paced sync.WaitGroup
	if *perSecond > 0 {
		paced.Go(func() { pace(*perSecond, *inFlight, *warmUp+*duration, call) })
	} else {
		for range *inFlight {
			go func() {
				for {
					call(time.Now())
				}
			}()
		}
	}

	time.Sleep(*warmUp)
	lock.Lock()
	millis = nil
	lock.Unlock()
	fmt.Println("begin")
	time.Sleep(*duration)
	paced.Wait()
	// Holding the lock stops the load.
	lock.Lock()
	result := map[string]any{"calls": len(millis), "p50Millis": 0, "p99Millis": 0, "p999Millis": 0}
	if len(millis) > 0 {
		slices.Sort(millis)
		result["p50Millis"], result["p99Millis"] = millis[len(millis)/2], millis[len(millis)*99/100]
		result["p999Millis"] = millis[len(millis)*999/1000]
	}
	must(0, json.NewEncoder(os.Stdout).Encode(result))
	// The caller reads the processor time of this process, and then ends it.
	time.Sleep(time.Minute)
}
