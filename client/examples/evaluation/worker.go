package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"raftboard/client"
)

const (
	slots       = 16 // requests that one worker has open at a time
	maxAttempts = 2
	timeLimit   = 3 * time.Second
)

// prompt is the input of an item.
type prompt struct {
	ID       int    `json:"id"`
	Part     string `json:"part"`
	Text     string `json:"text"`
	Expected int    `json:"expected"`
}

// answer is the result of a prompt.
type answer struct {
	Answer  int  `json:"answer"`
	Correct bool `json:"correct"`
}

// score is the result of the report.
type score struct {
	Answered int `json:"answered"`
	Correct  int `json:"correct"`
}

// worker runs two Work calls side by side: one for the prompts, and one for the item that makes the report.
// The board grants that item only after the prompts have ended.
func worker(ctx context.Context, board *client.Board, args []string) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	url, web := args[0], &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: slots}}
	reported := make(chan error, 1)
	go func() {
		reported <- board.Work(ctx, client.WorkOptions{Pattern: reportKey, MaxAttempts: maxAttempts, UntilEmpty: true},
			func(ctx context.Context, _ *client.Lease) (client.Done, error) { return report(ctx, board) })
	}()
	opts := client.WorkOptions{Pattern: allPrompts, Concurrency: slots, MaxAttempts: maxAttempts, TimeLimit: timeLimit, UntilEmpty: true}
	err := board.Work(ctx, opts, func(ctx context.Context, lease *client.Lease) (client.Done, error) { return ask(ctx, web, url, lease) })
	if err != nil {
		stop()
	}
	return errors.Join(err, <-reported)
}

// ask sends one prompt. ctx ends when the item is cancelled or its time is up, and that ends the request.
func ask(ctx context.Context, web *http.Client, url string, lease *client.Lease) (done client.Done, err error) {
	var p prompt
	input, err := lease.Input(ctx)
	if err == nil {
		err = json.Unmarshal(input, &p)
	}
	if err != nil {
		return done, err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(input))
	if err != nil {
		return done, err
	}
	response, err := web.Do(request)
	if err != nil {
		return done, err
	}
	defer func() { _ = response.Body.Close() }()
	switch response.StatusCode {
	case http.StatusOK:
	case http.StatusTooManyRequests: // nothing is wrong with the prompt, so this uses no attempt
		seconds, _ := strconv.Atoi(response.Header.Get("Retry-After"))
		return done, client.RetryAfter(time.Duration(max(seconds, 1))*time.Second, errors.New(response.Status))
	default:
		return done, errors.New("the provider answered " + response.Status)
	}
	var got int
	if _, err := fmt.Fscan(response.Body, &got); err != nil {
		return done, err
	}
	done.Result, err = json.Marshal(answer{Answer: got, Correct: got == p.Expected})
	return done, err
}

// report adds up the results. The cancelled prompts have none.
func report(ctx context.Context, board *client.Board) (done client.Done, err error) {
	var total score
	for item, err := range board.PartialResults(ctx, allPrompts, client.ReadOptions{}) {
		var a answer
		if err == nil {
			err = json.Unmarshal(item.GetResult(), &a)
		}
		if err != nil {
			return done, err
		}
		total.Answered++
		if a.Correct {
			total.Correct++
		}
	}
	done.Result, err = json.Marshal(total)
	return done, err
}
