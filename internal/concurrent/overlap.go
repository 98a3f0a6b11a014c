package concurrent

import (
	"cmp"
	"sync"
)

// Start runs work in the background. The returned function waits for its result, and may be called many times.
func Start[T any](work func() T) (wait func() T) {
	var result T
	done := make(chan struct{})
	go func() {
		defer close(done)
		result = work()
	}()
	return func() T { <-done; return result }
}

// Each runs work for every index below n, in groups of atOnce. It returns the error that a plain loop would
// return, and starts no group after a failure.
func Each(n, atOnce int, work func(i int) error) error {
	for first := 0; first < n; first += atOnce {
		failures := make([]error, min(atOnce, n-first))
		var group sync.WaitGroup
		for i := 1; i < len(failures); i++ {
			group.Go(func() { failures[i] = work(first + i) })
		}
		failures[0] = work(first)
		group.Wait()
		if err := cmp.Or(failures...); err != nil {
			return err
		}
	}
	return nil
}
