package data

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/client/queuetext"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/transfer"
	"raftboard/cmd/raftboard/render"
	"raftboard/fsm/filelist"
	"raftboard/fsm/leaseinfo"
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

func (a *app) logsCommand() *cobra.Command {
	var q wirepb.LogsQuery
	var follow bool
	var dir string
	var c *cobra.Command
	c = cli.Leaf(cli.Verb{Use: "logs KEY", Short: "Show what an item's job has printed, on any machine",
		Long: `The board keeps the last 32 KiB of each stream for an item's last few attempts. Both streams of the
newest attempt go to standard output, without escape sequences. Standard error says where each attempt
ran, how far it got, and what the log lacks.`,
		Example: `raftboard post claims/noisy 1
raftboard work claims/noisy --until-empty -- sh -c 'echo loading >&2'
raftboard logs claims/noisy -f`,
		Args: cobra.ExactArgs(1),
		Run: func(ctx context.Context, args []string) error {
			given := c.Flags().Changed
			choosesAttempt := given("attempt") || given("gen")
			switch {
			case dir != "" && choosesAttempt:
				return exitcode.Usagef("leave out --attempt and --gen", "--download fetches the files of the last failed attempt, because the board keeps no others")
			case given("attempt") && given("gen"):
				return exitcode.Usagef("leave out one of them", "--attempt and --gen exclude each other")
			case choosesAttempt && q.Attempt == 0 && q.Generation == 0:
				return exitcode.Usagef("leave it out for the newest attempt", "attempts and generations begin at 1")
			}
			b, err := a.remote.Board(ctx)
			if err != nil {
				return err
			}
			q.Key = args[0]
			if err := a.showLogs(ctx, b, &q, follow); err != nil || dir == "" {
				return cli.Refused(err)
			}
			return a.downloadFailed(ctx, b, q.Key, dir)
		}})
	c.Flags().BoolVarP(&follow, "follow", "f", false, "keep printing, also later attempts, until the item or the chosen attempt has ended")
	c.Flags().Uint32Var(&q.Attempt, "attempt", 0, "show the attempt with this number, which a retry counts from 1 again (default: the newest)")
	c.Flags().Uint64Var(&q.Generation, "gen", 0, "show the attempt with this lease generation (default: the newest)")
	c.Flags().BoolVar(&q.Raw, "raw", false, "write the bytes as the job printed them; a terminal still gets them escaped, and JSON has them in base64")
	transfer.DownloadFlag(c.Flags(), &dir, "write the files of the last failed attempt to `DIR`/KEY/NAME; work --keep-failed stores them")
	c.ValidArgsFunction = a.completer.Keys
	return c
}

func (a *app) downloadFailed(ctx context.Context, b *client.Board, key, dir string) error {
	answer, _, err := b.Attachments(ctx, &wirepb.AttachmentsQuery{Ref: key + filelist.Failed}, a.remote.Reading())
	if err != nil {
		return cli.Refused(err)
	}
	d, err := transfer.NewDownloader(a.console, b, dir)
	if err != nil {
		return err
	}
	return d.Finish(d.Fetch(ctx, transfer.Version{Key: key, Ref: answer.Rows[0].Ref, Files: answer.Rows[0].Attachments}))
}

func (a *app) showLogs(ctx context.Context, b *client.Board, q *wirepb.LogsQuery, follow bool) (err error) {
	p := &logPrinter{console: a.console, query: q, follow: follow}
	if follow {
		err = b.FollowLogs(ctx, q, func(log *wirepb.LogsAnswer) error { return p.print(b.Rev(), log) })
	} else if log, read, failed := b.Logs(ctx, q, a.remote.Reading()); failed != nil {
		err = failed
	} else {
		err = p.print(read.Rev, log)
	}
	p.endLine()
	if p.last != nil && errors.Is(err, client.ErrNotFound) {
		return cli.Hinted(cli.Refused(err), "it was removed while you followed it, as by purge, erase or keep_done, so its last lines may be missing")
	}
	for _, attempt := range p.last.GetAttempts() {
		if attempt.FailedFiles > 0 && !a.console.Out.Machine() {
			p.note(queuetext.Name(attempt, p.last.Attempts...) + a.console.Hint(" left $files: {logs $key --download DIR}", cli.CountOf(int(attempt.FailedFiles), "file"), q.Key))
		}
	}
	if len(p.last.GetSums()) > 0 && len(p.last.Attempts) > 1 && !a.console.Out.Machine() {
		p.note("all attempts together: " + queuetext.Counts(p.last.Sums))
	}
	return cmp.Or(err, p.failed)
}

// logPrinter prints a series of answers, and says only what has changed from one to the next.
type logPrinter struct {
	console *cli.Console
	query   *wirepb.LogsQuery
	follow  bool

	last    *wirepb.LogsAnswer
	printed bool  // some output of the current attempt has been printed
	midLine bool  // the output does not end with a line break
	failed  error // of the first write that failed
}

func (p *logPrinter) print(rev uint64, log *wirepb.LogsAnswer) error {
	if p.last == nil && p.query.Generation > 0 && queuetext.Shown(log) == nil {
		return cli.Refusal(boardpb.Code_CODE_NOT_FOUND, fmt.Sprintf("%s lists no attempt of generation %d", p.query.Key, p.query.Generation),
			p.console.Hint("see its newest attempt: {logs $key}", p.query.Key))
	}
	defer func() { p.last = log }()
	if log.LogsOff && !p.last.GetLogsOff() {
		p.note(p.console.Hint("this board stores no output; an operator turns that on with {keep-logs}"))
	}
	switch out := p.console.Out; {
	case !out.Machine():
		p.printText(log)
		return p.failed
	case !p.follow:
		return out.Print(render.View{Object: render.From(jsonform.Logs(rev, p.query.Key, log)), Names: []string{p.query.Key}})
	case p.last == nil || len(log.Pieces) > 0 || logState(log) != logState(p.last):
		return out.Stream(render.From(jsonform.Logs(rev, p.query.Key, log)), p.query.Key, nil, nil)
	}
	return nil
}

// logState is what can change in an answer, apart from its output and the time.
func logState(log *wirepb.LogsAnswer) string {
	shown := queuetext.Shown(log)
	return fmt.Sprint(log.Status, log.Generation, log.More, log.LogsOff, shown.GetEndedBy(), shown.GetRejected(), queuetext.Progress(shown))
}

func (p *logPrinter) printText(log *wirepb.LogsAnswer) {
	now, before := queuetext.Shown(log), queuetext.Shown(p.last)
	if now == nil {
		if p.last == nil {
			p.note("nobody has claimed " + p.query.Key + " yet, so it has no log")
		}
		return
	}
	if p.last == nil && p.query.Attempt == 0 && p.query.Generation == 0 {
		p.listEarlier(log)
	}
	begins := before.GetGeneration() != now.Generation
	if begins {
		p.endLine()
		p.note(queuetext.Course(now, log.Attempts...))
		p.printed = false
		// Compare the new attempt with an empty one. Only its ending counts as known, because the note above has told it.
		before = &wirepb.AttemptRow{EndedBy: now.EndedBy}
	}
	for _, piece := range log.Pieces {
		if piece.Dropped > 0 {
			p.endLine()
			p.console.WarnOfLoss("%s", queuetext.Gap(piece))
		}
		p.write(append([]byte(piece.Text), piece.Data...))
	}
	if progress := queuetext.Progress(now); progress != "" && progress != queuetext.Progress(before) {
		p.note(progress)
	}
	if now.EndedBy != before.EndedBy {
		p.note(queuetext.Course(now, log.Attempts...))
	}
	caveats := queuetext.Caveats(now)
	for _, caveat := range caveats {
		if !slices.Contains(queuetext.Caveats(before), caveat) {
			p.note(caveat)
		}
	}
	showedNothing := begins && !p.printed && len(caveats) == 0
	if moreMayCome := p.follow && log.More; showedNothing && !moreMayCome {
		p.note(queuetext.Silence(now))
	}
	if earlier := queuetext.LastToPrint(log); p.last == nil && !p.printed && earlier != nil {
		p.note(p.console.Hint("an earlier attempt has a log: {logs $key --gen $generation}", p.query.Key, earlier.Generation))
	}
}

// listEarlier gives a line to each attempt before the shown one, the oldest first.
func (p *logPrinter) listEarlier(log *wirepb.LogsAnswer) {
	for i, attempt := range slices.Backward(log.Attempts) {
		if attempt.Generation < log.Generation {
			line := queuetext.Join(queuetext.Course(attempt, log.Attempts...), queuetext.Latest(attempt))
			// A retry numbers the attempts from 1 again. If a newer attempt has the same number, --attempt finds only the newer
			// attempt, so the hint below gives the older attempt's generation. log.Attempts has the newest first.
			sharesNumber := slices.ContainsFunc(log.Attempts[:i], func(newer *wirepb.AttemptRow) bool { return newer.Attempt == attempt.Attempt })
			failedBeforeRelease := i > 0 && leaseinfo.IsFailure(attempt.EndedBy) && log.Attempts[i-1].EndedBy == boardpb.EndedBy_ENDED_BY_RELEASED
			if attempt.LastLine != "" && (sharesNumber || failedBeforeRelease) {
				line += p.console.Hint("; its log: {logs $key --gen $generation}", p.query.Key, attempt.Generation)
			}
			p.note(line)
		}
	}
}

func (p *logPrinter) write(output []byte) {
	if len(output) > 0 && p.failed == nil {
		_, p.failed = render.Document(p.console.Stdout, p.console.StdoutTerminal).Write(output)
		p.printed, p.midLine = true, output[len(output)-1] != '\n'
	}
}

// endLine ends an open line, unless a file or a pipe is to get the exact bytes.
func (p *logPrinter) endLine() {
	if p.midLine && (!p.query.Raw || p.console.StdoutTerminal) {
		p.write([]byte("\n"))
	}
}

// note sets a remark off from the job's own lines.
func (p *logPrinter) note(text string) {
	if p.console.StdoutTerminal || !p.follow { // in a pipe, the job may still go on with its line
		p.endLine()
	}
	p.console.Warn("-- %s", text)
}
