// The load generator of "npm run lab -- etcd". It runs one workload and prints the result as JSON.
// It is written in Go so that it can use etcd's own client. Any failed request ends the program with an error.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"os"
	"sort"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
)

// A result contains measured values by name.
type result map[string]float64

var (
	workload  = flag.String("workload", "put", "what to run")
	endpoints = flag.String("endpoints", "", "client URLs, separated by commas")
	count     = flag.Int("count", 1, "number of requests, or of leases")
	inFlight  = flag.Int("inFlight", 1, "number of concurrent requests")
	keys      = flag.Int("keys", 1000, "number of different keys, or of watches")
	first     = flag.Int("first", 0, "number of the first request, which selects its key")
	pid       = flag.Int("pid", 0, "process id of the leader, for the failover workloads")

	value = strings.Repeat("v", 256)
	// Bounds the whole run, so that a server that stops answering causes an error.
	ctx, cancel = context.WithTimeout(context.Background(), 10*time.Minute)
)

var workloads = map[string]func() result{
	"put": put, "get": get, "lock": lock, "fill": fill, "count": countKeys, "leases": leases,
	"kill": kill, "pause": pause,
	"json-put": jsonPut, "json-get": jsonGet, "rest-put": restPut,
}

func main() {
	defer cancel()
	flag.Parse()
	run, known := workloads[*workload]
	require(known, "unknown workload "+*workload)
	check(json.NewEncoder(os.Stdout).Encode(run()))
}

// timed is like repeat for -count requests, and also reports the 99th percentile of their durations.
func timed(request func(number int)) result {
	durations := make([]float64, *count)
	seconds := repeat(*count, func(number int) {
		start := time.Now()
		request(number)
		durations[number] = time.Since(start).Seconds()
	})
	sort.Float64s(durations)
	return result{"seconds": seconds, "p99Ms": 1000 * durations[*count*99/100]}
}

// repeat calls request with each number below total, from inFlight goroutines, and returns the time in seconds.
func repeat(total int, request func(number int)) float64 {
	var started int64
	var workers sync.WaitGroup
	start := time.Now()
	for worker := 0; worker < *inFlight; worker++ {
		workers.Add(1)
		go func() {
			defer workers.Done()
			for {
				number := int(atomic.AddInt64(&started, 1)) - 1
				if number >= total {
					return
				}
				request(number)
			}
		}()
	}
	workers.Wait()
	return time.Since(start).Seconds()
}

// connect returns a client that sends its requests to the endpoints in turn.
func connect() *clientv3.Client {
	client := must(clientv3.New(clientv3.Config{Endpoints: strings.Split(*endpoints, ",")}))
	must(client.Get(ctx, "connected"))
	return client
}

// key maps a request number to a key. Multiplying by a prime makes successive numbers visit all keys in a scrambled
// order.
func key(number int) string {
	return fmt.Sprintf("key-%012d", (*first+number)*15485863%*keys)
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func require(condition bool, problem string) {
	if !condition {
		log.Fatal(problem)
	}
}
