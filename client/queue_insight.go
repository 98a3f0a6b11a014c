package client

import (
	"context"

	wirepb "raftboard/transport/pb"
)

// Failures groups the parked items, and those that are tried again, by the reason of their last failure.
// To list the items of a group, pass its Id to Search as Failure.
func (b *Board) Failures(ctx context.Context, q *wirepb.FailuresQuery, opts ReadOptions) (*wirepb.FailuresAnswer, Read, error) {
	resp, at, err := b.read(ctx, opts, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Failures{Failures: q}})
	return resp.GetFailures(), at, err
}

// Graph returns the items that one item waits for, and the unfinished items that wait for it.
func (b *Board) Graph(ctx context.Context, q *wirepb.GraphQuery, opts ReadOptions) (*wirepb.GraphAnswer, Read, error) {
	resp, at, err := b.read(ctx, opts, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Graph{Graph: q}})
	return resp.GetGraph(), at, err
}

// Workers lists who holds items, waits for some or has worked on some lately, with rates and failures.
func (b *Board) Workers(ctx context.Context, q *wirepb.WorkersQuery, opts ReadOptions) (*wirepb.WorkersAnswer, Read, error) {
	resp, at, err := b.read(ctx, opts, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Workers{Workers: q}})
	return resp.GetWorkers(), at, err
}

// Activity returns a time series of what happened to items. It reaches back as far as the board's events do.
// It reaches back at least a day if its points are whole minutes apart and the pattern covers whole runs. A run is the items
// whose keys begin with the same two segments, such as claims/monday/**. Only 32 runs at a time have a day of their own.
func (b *Board) Activity(ctx context.Context, q *wirepb.ActivityQuery, opts ReadOptions) (*wirepb.ActivityAnswer, Read, error) {
	resp, at, err := b.read(ctx, opts, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Activity{Activity: q}})
	return resp.GetActivity(), at, err
}

// Forecast estimates how long the items of each pattern will still take.
func (b *Board) Forecast(ctx context.Context, q *wirepb.ForecastQuery, opts ReadOptions) (*wirepb.ForecastAnswer, Read, error) {
	resp, at, err := b.read(ctx, opts, &wirepb.ReadRequest{Query: &wirepb.ReadRequest_Forecast{Forecast: q}})
	return resp.GetForecast(), at, err
}
