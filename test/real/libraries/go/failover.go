package main

import (
	"context"
	"fmt"
	"log"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/rueidis"
)

// The set-ups for Go of `npm run long -- libraries-failover` (runs/libraries-failover/setups.ts).
func runFailover(names string, sentinels []string) {
	counters := map[string]func(key string) error{}
	for _, name := range strings.Split(names, ",") {
		counters[name] = counterOf(name, sentinels)
	}
	for call := 0; ; call++ {
		for name, increment := range counters {
			go func() {
				if err := increment(fmt.Sprintf("%s:%d", name, call)); err != nil {
					fmt.Println(name, call, "error", err)
				} else {
					fmt.Println(name, call, "ok")
				}
			}()
		}
		time.Sleep(200 * time.Millisecond)
	}
}

func counterOf(name string, sentinels []string) func(key string) error {
	ctx := context.Background()
	if name == "go-redis" {
		client := redis.NewFailoverClient(&redis.FailoverOptions{
			MasterName: "mymaster", SentinelAddrs: sentinels, ClientName: name,
		})
		return func(key string) error { return client.Incr(ctx, key).Err() }
	}
	client, err := rueidis.NewClient(rueidis.ClientOption{
		InitAddress: sentinels, Sentinel: rueidis.SentinelOption{MasterSet: "mymaster"}, ClientName: name,
	})
	if err != nil {
		log.Fatal(err)
	}
	return func(key string) error { return client.Do(ctx, client.B().Incr().Key(key).Build()).Error() }
}
