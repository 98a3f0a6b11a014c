package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"log"
	"math"
	"os"
	"strconv"
	"sync"

	"raftboard/client/typed"
)

type document struct {
	Text string `json:"text"`
}

// answer is the job. It returns 4,000 bytes of the input, or else 800 for each step, each of which stores a result of 2,000.
func answer(ctx context.Context, job *typed.Job[document], steps int) (result document) {
	text := job.Input.Text
	if steps == 0 {
		return document{text[:4000]}
	}
	for n := range steps {
		part, err := typed.Step(ctx, job, fmt.Sprint("part-", n), func() (document, error) { return document{text[800*n:][:2000]}, nil })
		check(err)
		result.Text += part.Text[:800]
	}
	return result
}

// main takes the numbers of steps for each job and of jobs at a time. For each batch, the benchmark sends it three lines.
func main() {
	ctx := context.Background()
	steps, err := strconv.Atoi(os.Args[1])
	check(err)
	slots, err := strconv.Atoi(os.Args[2])
	check(err)
	board, err := typed.Connect(ctx)
	check(err)

	var left sync.WaitGroup
	run := func(ctx context.Context, job *typed.Job[document]) (document, error) {
		defer left.Done()
		return answer(ctx, job, steps), nil
	}
	go func() {
		check(typed.Work(ctx, board, typed.WorkOptions{Pattern: "claims/**", Concurrency: slots}, run))
	}()

	orders := bufio.NewScanner(os.Stdin)
	orders.Buffer(nil, math.MaxInt)
	for orders.Scan() {
		// The first line has the items.
		items := parseItems(orders.Bytes())
		left.Add(len(items))
		fmt.Println("ready")

		// The second line is the signal to post and run them.
		orders.Scan()
		check(typed.PostAll(ctx, board, items))
		left.Wait()
		fmt.Println("ran")

		// The third line is the pattern whose results to print.
		orders.Scan()
		results := map[string]document{}
		for result, err := range typed.Results[document](ctx, board, orders.Text()) {
			check(err)
			results[result.Key] = result.Value
		}
		check(json.NewEncoder(os.Stdout).Encode(results))
	}
}

func parseItems(line []byte) (items []typed.Item[document]) {
	var rows []struct {
		Key   string
		Value document
	}
	check(json.Unmarshal(line, &rows))
	for _, row := range rows {
		items = append(items, typed.Item[document]{Key: row.Key, Input: row.Value})
	}
	return items
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
