// Runs libraries for Redis, as their documentation shows, on the nodes whose ports are given:
//
//	libraries queue PORT...   jobs through asynq
//	libraries locks PORT...   redsync, redislock, redis_rate and ulule/limiter
//	libraries cache PORT...   the cache of rueidis
package main

import (
	"log"
	"os"

	"github.com/redis/go-redis/v9/logging"
)

func main() {
	log.SetFlags(0)
	// It would tell of each connection that is lost.
	logging.Disable()
	if len(os.Args) < 3 {
		log.Fatal("usage: libraries queue|locks|cache PORT...")
	}
	var addresses []string
	for _, port := range os.Args[2:] {
		addresses = append(addresses, "127.0.0.1:"+port)
	}
	if os.Args[1] == "queue" {
		runQueue(addresses)
	} else if os.Args[1] == "cache" {
		runCache(addresses)
	} else {
		runLocks(addresses)
	}
}
