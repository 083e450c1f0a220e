package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"sync"
	"time"

	"github.com/hibiken/asynq"
)

// A task whose worker lost its node is found after a minute and a half.
const quiet = 3 * time.Minute

// Each server takes one task at a time, so a long run needs many of them. Idle ones keep polling.
const serversMax = 16
const tasksPerServer = 20

// tasks are those that were done.
type tasks struct {
	mutex sync.Mutex
	done  map[string]bool
	last  time.Time
}

func (t *tasks) do(_ context.Context, task *asynq.Task) error {
	id := string(task.Payload())
	t.mutex.Lock()
	defer t.mutex.Unlock()
	fmt.Println("done", id)
	t.done[id] = true
	t.last = time.Now()
	return nil
}

func (t *tasks) areOver(count int) bool {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	return len(t.done) >= count || time.Since(t.last) > quiet
}

// runQueue does what jobs.mjs describes: for each number that it reads, it adds as many tasks.
func runQueue(addresses []string) {
	nodes := asynq.RedisFailoverClientOpt{MasterName: "mymaster", SentinelAddrs: addresses}
	all := &tasks{done: map[string]bool{}, last: time.Now()}
	mux := asynq.NewServeMux()
	mux.HandleFunc("mail", all.do)
	soon := func(int, error, *asynq.Task) time.Duration { return time.Second }
	config := asynq.Config{Concurrency: 10, RetryDelayFunc: soon, LogLevel: asynq.FatalLevel}
	servers := 0
	client := asynq.NewClient(nodes)
	var adding sync.WaitGroup
	count := 0
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		number, _ := strconv.Atoi(lines.Text())
		for ; servers < min(serversMax, 1+number/tasksPerServer); servers++ {
			if err := asynq.NewServer(nodes, config).Start(mux); err != nil {
				panic(err)
			}
		}
		for range number {
			count++
			id := fmt.Sprintf("task-%d", count)
			adding.Go(func() { add(client, id) })
		}
	}
	adding.Wait()
	for !all.areOver(count) {
		time.Sleep(50 * time.Millisecond)
	}
}

// add repeats until the task is in the queue. Its id makes that harmless.
func add(client *asynq.Client, id string) {
	for {
		_, err := client.Enqueue(asynq.NewTask("mail", []byte(id)), asynq.TaskID(id))
		if err == nil || errors.Is(err, asynq.ErrTaskIDConflict) {
			fmt.Println("added", id)
			return
		}
		time.Sleep(50 * time.Millisecond)
	}
}
