// Runs share consumers of franz-go, which take the commands of workers.ts.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

type order struct {
	Command    string
	ID         int
	Bootstrap  string
	Group      string
	Topic      string
	RecordsMax int32
	IsStrict   bool
	WaitMs     int
	Types      []string
}

type worker struct {
	client *kgo.Client
	held   []*kgo.Record
	lock   sync.Mutex
	// The errors of acknowledgements, which the client reports from another goroutine.
	failures []any
}

var statuses = map[string]kgo.AckStatus{
	"accept":  kgo.AckAccept,
	"release": kgo.AckRelease,
	"reject":  kgo.AckReject,
}

func must(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func main() {
	workers := map[int]*worker{}
	for input := json.NewDecoder(os.Stdin); input.More(); {
		var given order
		must(input.Decode(&given))
		results := []any{}
		switch given.Command {
		case "open":
			workers[given.ID] = open(given)
		case "poll":
			results = append(results, workers[given.ID].poll(given.WaitMs)...)
		case "acknowledge":
			results = append(results, workers[given.ID].acknowledge(given.Types)...)
		case "close":
			workers[given.ID].client.Close()
		}
		must(json.NewEncoder(os.Stdout).Encode(map[string]any{"results": results}))
	}
}

func open(given order) *worker {
	opened := &worker{}
	options := []kgo.Opt{
		kgo.SeedBrokers(strings.Split(given.Bootstrap, ",")...),
		kgo.ShareGroup(given.Group),
		kgo.ConsumeTopics(given.Topic),
		kgo.ShareMaxRecords(given.RecordsMax),
		kgo.FetchMaxWait(50 * time.Millisecond),
		kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
			opened.lock.Lock()
			defer opened.lock.Unlock()
			if err := results.Error(); err != nil {
				opened.failures = append(opened.failures, err.Error())
			}
		}),
	}
	if given.IsStrict {
		options = append(options, kgo.ShareMaxRecordsStrict())
	}
	var err error
	opened.client, err = kgo.NewClient(options...)
	must(err)
	return opened
}

func (worker *worker) poll(waitMs int) (results []any) {
	limit, cancel := context.WithTimeout(context.Background(), time.Duration(waitMs)*time.Millisecond)
	defer cancel()
	fetches := worker.client.PollFetches(limit)
	fetches.EachError(func(_ string, _ int32, err error) {
		if !errors.Is(err, context.DeadlineExceeded) {
			must(err)
		}
	})
	worker.held = fetches.Records()
	for _, record := range worker.held {
		results = append(results, map[string]any{"offset": record.Offset, "delivery": record.DeliveryCount(), "value": string(record.Value)})
	}
	return results
}

func (worker *worker) acknowledge(types []string) []any {
	for at, record := range worker.held {
		record.Ack(statuses[types[at]])
	}
	must(worker.client.FlushAcks(context.Background()))
	worker.lock.Lock()
	defer worker.lock.Unlock()
	failures := worker.failures
	worker.failures = nil
	return failures
}
