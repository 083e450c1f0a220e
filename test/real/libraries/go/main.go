// Runs libraries for Redis, as their documentation shows, on the nodes whose ports are given:
//
//	libraries queue PORT...   jobs through asynq
//	libraries locks PORT...   redsync, redislock, redis_rate and ulule/limiter
//	libraries cache PORT...   the cache of rueidis
//	libraries failover NAMES PORT...   counts with these set-ups; the ports are Sentinels
package main

import (
	"log"
	"os"

	"github.com/redis/go-redis/v9/logging"
)

func addressesOf(ports []string) (addresses []string) {
	for _, port := range ports {
		addresses = append(addresses, "127.0.0.1:"+port)
	}
	return addresses
}

func main() {
	log.SetFlags(0)
	// It would tell of each connection that is lost.
	logging.Disable()
	if len(os.Args) < 3 {
		log.Fatal("usage: libraries queue|locks|cache PORT...")
	}
	addresses := addressesOf(os.Args[2:])
	if os.Args[1] == "failover" {
		runFailover(os.Args[2], addressesOf(os.Args[3:]))
	} else if os.Args[1] == "queue" {
		runQueue(addresses)
	} else if os.Args[1] == "cache" {
		runCache(addresses)
	} else {
		runLocks(addresses)
	}
}
