package typed

import "context"

// Emit sends a piece of output, such as a model's next words, to the readers who follow the job's item. It does not wait for the
// board. Inside a [Step], the piece belongs to that step: a later attempt that skips the step keeps it, and one that runs the step
// again replaces it. [client.Lease.Emit] has the details.
func Emit[T, In any](ctx context.Context, job *Job[In], value T) error {
	text, err := encodeValue("the piece", value)
	if err != nil {
		return err
	}
	return job.Lease.Emit(ctx, text)
}
