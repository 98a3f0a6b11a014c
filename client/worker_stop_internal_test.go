package client

import (
	"context"
	"testing"
)

// BenchmarkDeriveContext compares the context of a job with a plain one.
func BenchmarkDeriveContext(b *testing.B) {
	plain := b.Context()
	job := &watchedContext{Context: plain, watch: &stopWatch{}}
	for name, parent := range map[string]context.Context{"plain": plain, "job": job, "job with a value": context.WithValue(job, batchKey{}, true)} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				_, cancel := context.WithCancel(parent)
				cancel()
			}
		})
	}
}
