//go:build medium || long

package client

import (
	"context"
	"sync/atomic"

	"raftboard/client/worker/joblog"
	boardpb "raftboard/fsm/pb"
)

// CountReports counts the reports that take a command of their own. Call it before any job prints.
func (b *Board) CountReports() *atomic.Int64 {
	count, link := new(atomic.Int64), b.reportLink()
	link.Send = func(ctx context.Context, report *boardpb.Report) (*boardpb.Result, error) {
		count.Add(1)
		return b.sendReport(ctx, report)
	}
	b.reports.Store(joblog.NewReporter(link))
	return count
}

// HasReporter tells whether any attempt has made a log.
func (b *Board) HasReporter() bool { return b.reports.Load() != nil }
