// Package typed is the short way to use a board from Go. Its functions take and return your own types, and store them as JSON.
//
//	board, err := typed.Connect(ctx)
//	...
//	err = typed.Work(ctx, board, typed.WorkOptions{Pattern: "claims/*"}, func(ctx context.Context, job *typed.Job[string]) (int, error) {
//		return len(job.Input), nil
//	})
//
// [Post], [Work] and [Results] make a queue, and [Step] lets a job resume after a crash. [Get], [Mutate], [Append] and [Search]
// share values and findings, and [WithLock] lets callers take turns. The package boardtest gives a test a board of its own.
//
// A call that has not done its job returns an error. Test it with errors.Is against those of package client, such as
// client.ErrNotFound or client.ErrConflict. [Board.Client] and [Job.Lease] lead to everything else that a board can do.
package typed
