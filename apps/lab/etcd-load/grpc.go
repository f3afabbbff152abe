// Workloads that use etcd's client.

package main

import (
	"fmt"
	"syscall"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
)

const putsPerTransaction = 100

func put() result {
	client := connect()
	return timed(func(number int) { must(client.Put(ctx, key(number), value)) })
}

func get() result {
	client := connect()
	return timed(func(number int) {
		require(len(must(client.Get(ctx, key(number))).Kvs) == 1, "a key is missing")
	})
}

// lock takes and releases locks that nobody else wants. All of them share one session.
func lock() result {
	session := must(concurrency.NewSession(connect()))
	defer session.Close()
	return timed(func(number int) {
		mutex := concurrency.NewMutex(session, "locks/"+key(number))
		check(mutex.Lock(ctx))
		check(mutex.Unlock(ctx))
	})
}

// fill writes every key once.
func fill() result {
	client := connect()
	return result{"seconds": repeat((*keys+putsPerTransaction-1)/putsPerTransaction, func(batch int) {
		var puts []clientv3.Op
		for number := batch * putsPerTransaction; number < *keys && len(puts) < putsPerTransaction; number++ {
			puts = append(puts, clientv3.OpPut(key(number), value))
		}
		must(client.Txn(ctx).Then(puts...).Commit())
	})}
}

// countKeys fails unless all keys exist.
func countKeys() result {
	found := must(connect().Get(ctx, "key-", clientv3.WithPrefix(), clientv3.WithCountOnly())).Count
	require(int(found) == *keys, fmt.Sprintf("found %d of %d keys", found, *keys))
	return result{}
}

// leases opens watches on prefixes. Then it grants leases, attaches one watched key to each, and renews and revokes the
// leases. Each watch must report exactly the puts and then the deletions of its keys. The flag -count must be a
// multiple of the flag -keys.
func leases() result {
	client := connect()
	watches := make([]clientv3.WatchChan, *keys)
	ids := make([]clientv3.LeaseID, *count)
	receive := func(isDeletion bool) float64 {
		return repeat(*keys, func(number int) {
			seen := map[string]bool{}
			for len(seen) < *count / *keys {
				response, isOpen := <-watches[number]
				require(isOpen, "a watch has ended")
				for _, event := range response.Events {
					isExpected := isDeletion == (event.Type == clientv3.EventTypeDelete) && !seen[string(event.Kv.Key)]
					require(isExpected, "a watch reported an unexpected event")
					seen[string(event.Kv.Key)] = true
				}
			}
		})
	}
	seconds := result{}
	seconds["watch"] = repeat(*keys, func(number int) {
		watches[number] = client.Watch(ctx, key(number), clientv3.WithPrefix())
	})
	seconds["grant"] = repeat(*count, func(number int) {
		ids[number] = must(client.Grant(ctx, 600)).ID
		must(client.Put(ctx, fmt.Sprint(key(number), "/", number), value, clientv3.WithLease(ids[number])))
	}) + receive(false)
	seconds["renew"] = repeat(*count, func(number int) { must(client.KeepAliveOnce(ctx, ids[number])) })
	seconds["revoke"] = repeat(*count, func(number int) { must(client.Revoke(ctx, ids[number])) }) + receive(true)
	return seconds
}

func kill() result  { return failover(syscall.SIGKILL) }
func pause() result { return failover(syscall.SIGSTOP) }

// failover sends a signal to the leader, starts a put every 5 ms, and measures the time until a put succeeds.
func failover(signal syscall.Signal) result {
	client := connect()
	succeeded := make(chan bool)
	start := time.Now()
	check(syscall.Kill(*pid, signal))
	for ticks := time.Tick(5 * time.Millisecond); ; {
		select {
		case <-succeeded:
			return result{"seconds": time.Since(start).Seconds()}
		case <-ticks:
			require(time.Since(start) < time.Minute, "no put succeeded after the loss of the leader")
			go func() {
				if _, err := client.Put(ctx, "failover", value); err == nil {
					succeeded <- true
				}
			}()
		}
	}
}
