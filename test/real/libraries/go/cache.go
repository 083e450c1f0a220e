package main

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/redis/rueidis"
)

// Reads through the cache of rueidis at one node, and writes at another one.
func runCache(addresses []string) {
	ctx := context.Background()
	connect := func(address string) rueidis.Client {
		client, err := rueidis.NewClient(rueidis.ClientOption{InitAddress: []string{address}})
		if err != nil {
			log.Fatal(err)
		}
		return client
	}
	reader, writer := connect(addresses[0]), connect(addresses[1])
	for _, value := range []string{"red", "blue"} {
		if err := writer.Do(ctx, writer.B().Set().Key("go").Value(value).Build()).Error(); err != nil {
			log.Fatal(err)
		}
		for {
			result := reader.DoCache(ctx, reader.B().Get().Key("go").Cache(), time.Hour)
			text, err := result.ToString()
			if err != nil {
				log.Fatal(err)
			}
			if text == value && result.IsCacheHit() {
				break
			}
			time.Sleep(time.Millisecond)
		}
		fmt.Println("cached", value)
	}
}
