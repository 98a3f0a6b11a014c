// Package main is the Go worker of the scenarios. Its arguments are its pattern and the seconds of its lease.
package main

import (
	"context"
	"io"
	"log"
	"math"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"raftboard/client/typed"
)

func run(ctx context.Context, job *typed.Job[string]) (any, error) {
	answers := ""
	for _, n := range "123456" {
		answer, err := typed.Step(ctx, job, string(n), func() (any, error) { return ask(ctx, job.Input+"/"+string(n)) })
		if err != nil {
			return nil, err
		}
		answers += answer.(string)
	}
	return ask(ctx, job.Input+"/result?"+answers)
}

func main() {
	ctx, _ := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	context.AfterFunc(ctx, func() { log.Print("stopping") })
	ttl, _ := time.ParseDuration(os.Args[2] + "s")
	board, err := typed.Connect(ctx)
	if err == nil {
		err = typed.Work(ctx, board, typed.WorkOptions{Pattern: os.Args[1], Duration: ttl}, run)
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
	if string(text) == "\xff" {
		return math.NaN(), nil
	}
	return string(text), err
}
