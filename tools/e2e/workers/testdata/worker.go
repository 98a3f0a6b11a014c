// Package main is the Go worker for the scenarios in tools/e2e/workers. Its argument is the pattern of its items.
// An item's input is a style, which chooses the job, and the URL of the test's provider, which the job calls.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"math"
	"net/http"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"time"

	"raftboard/client/typed"
)

type object struct {
	Text map[int][]byte
	At   time.Time
}

func step(ctx context.Context, job *typed.Job[string], style, name, url string) (any, error) {
	switch style {
	case "objects":
		answer, err := typed.Step(ctx, job, name, func() (object, error) {
			text, err := ask(ctx, url)
			now := time.Now()
			return object{map[int][]byte{now.Nanosecond(): fmt.Append(nil, text)}, now}, err
		})
		return string(answer.Text[answer.At.Nanosecond()]), err
	case "one-name":
		name = "ask"
	}
	return typed.Step(ctx, job, name, func() (any, error) { return ask(ctx, url) })
}

func payInSteps(ctx context.Context, job *typed.Job[string], url string) (any, error) {
	for _, n := range "123" {
		_, err := typed.Step(ctx, job, string(n), func() (any, error) {
			answer, err := ask(ctx, url+"/"+string(n))
			return answer, errors.Join(err, job.Lease.Add("tokens", 100))
		})
		if err == nil {
			_, err = ask(ctx, url+"/after-"+string(n))
		}
		if err != nil {
			return nil, err
		}
	}
	return "paid", nil
}

func run(ctx context.Context, job *typed.Job[string]) (any, error) {
	style, url, _ := strings.Cut(job.Input, " ")
	switch style {
	case "quick":
		return "quick", nil
	case "one-call":
		return ask(ctx, url+"/ask")
	case "paid":
		return payInSteps(ctx, job, url)
	}
	answers := ""
	for _, n := range "123456" {
		answer, err := step(ctx, job, style, string(n), url+"/"+string(n))
		if style == "breaks-off" && ctx.Err() != nil {
			return "a part", nil
		}
		if err != nil {
			return nil, err
		}
		answers += answer.(string)
	}
	return ask(ctx, url+"/result?"+answers)
}

func main() {
	ctx, _ := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, func() { log.Print("stopping") })
	options := typed.WorkOptions{Pattern: os.Args[1]}
	options.Duration, _ = time.ParseDuration(os.Getenv("TTL") + "s")
	options.DrainTimeout, _ = time.ParseDuration(os.Getenv("DRAIN_TIMEOUT") + "s")
	options.RetryFor, _ = time.ParseDuration(os.Getenv("RETRY_FOR") + "s")
	options.Concurrency, _ = strconv.Atoi(os.Getenv("SLOTS"))
	attempts, _ := strconv.Atoi(os.Getenv("MAX_ATTEMPTS"))
	options.MaxAttempts = uint32(attempts)
	board, err := typed.Connect(ctx)
	if err == nil {
		err = typed.Work(ctx, board, options, run)
	}
	if err != nil {
		log.Fatal(err)
	}
}

func ask(ctx context.Context, url string) (any, error) {
	request, _ := http.NewRequestWithContext(ctx, "GET", url, nil)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if string(text) == "\xff" { // the scenario wants a value that JSON cannot hold
		return math.NaN(), nil
	}
	if string(text) == "refused" {
		return nil, errors.New("the provider has refused the call")
	}
	return string(text), err
}
