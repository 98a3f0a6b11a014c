package backlog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/client/keynames"
	"raftboard/cmd/raftboard/exitcode"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/transfer"
	"raftboard/cmd/raftboard/render"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
	wirepb "raftboard/transport/pb"
)

// applyFlags sets the options of post's flags on an item. The item's own priority and assignee win, and its
// lists of prerequisites are extended.
func applyFlags(f cli.ItemFlags, item *boardpb.Item) {
	item.Priority, item.Assignee = cmp.Or(item.Priority, f.Priority), cmp.Or(item.Assignee, f.Assignee)
	item.DelayMs, item.Question = time.Duration(f.Delay).Milliseconds(), f.Question
	item.AcceptGaps, item.Signal = f.AcceptGaps, f.Signal
	item.Needs, item.After = joined(item.Needs, f.Needs), joined(item.After, f.After)
}

// joined appends the flag's list to a row's own. Rows without a list share the flag's slice, which may be
// long.
func joined(own, common []string) []string {
	if len(own) == 0 {
		return common
	}
	return append(own, common...)
}

// isSteered tells whether an item has an After list or an assignee.
func isSteered(item *boardpb.Item) bool { return len(item.After) > 0 || item.Assignee != "" }

func (a *app) postCommand() *cobra.Command {
	var value cli.ValueFlags
	var order cli.ItemFlags
	var from fromFlags
	var keys []string
	var attach transfer.Attach
	var identical, wantsResult bool
	var to, asked, name *string // the values of --to, --ask and --name; nil if the flag was not given
	// single has the flags for posting one value, and backlog has those that go with --from.
	single, backlog := pflag.NewFlagSet("", pflag.ContinueOnError), pflag.NewFlagSet("", pflag.ContinueOnError)
	c := cli.Leaf(cli.Verb{Use: "post KEY|--to QUEUE VALUE|-|@FILE | post --from FILE|- --to QUEUE|--key TEMPLATE",
		Short: "Add an item to a queue, or one item for each row of a file",
		Long: `With --to, each item gets a new key QUEUE/NAME, and the names sort by time. Every run posts new
items, unless it continues an interrupted --from or repeats a post of its job's earlier attempt.

--result exits with 4 if the item or a prerequisite is parked or cancelled, with 3 if it is removed,
and with 124 after --wait, or else after --timeout. To wait again, use results KEY --text --wait.
Inside a job, --result keeps a slot busy. To free it, wait with a step instead:
  raftboard step NAME --wait-for "$(raftboard post --to QUEUE VALUE --child -o name)"

--from reads CSV, TSV, JSON Lines, a JSON array, .xlsx or plain lines, also gzipped. It checks the
whole file first, and each row becomes an item's value. After an interruption, run it again to post
the rest. If a key exists with another value, post exits with 4.

TEMPLATE may use {COLUMN}, {meta.id}, {COLUMN:hash}, {line} for a plain line, {@row} for the row's
number and {@hash} for its hash. {COLUMN:slug} makes a key of a file's name or other text. --priority,
--delay, --needs, --after, --for and --attach apply to every row.

With --attach, VALUE may be left out. A cell of --attach-from holds nothing, a path, a path on each
line or a JSON list. Relative paths start at the current directory, and TEMPLATE defaults to
claims/{COLUMN:slug}. Each item is posted as soon as its files have arrived.

An item with --needs runs only if those items succeed. An item with --after runs however they end,
and a pattern there also covers items that are posted later.

A job that posts a KEY should give --child or --accept-identical, so that its next attempt can post
it again. The board keeps a child and its result until the parent is done, whatever keep_done says.
A job that has started afresh makes its earlier children run again, with the values that it posts now.
A run that would post other children than the earlier runs is parked. So give --name to a child whose
value may change, as after a deploy: like a step, it then keeps its first value and its key.

A --signal is done at once, as for a webhook. A job awaits its key with step --wait-for and --timeout.`,
		Example: `raftboard post --to claims/emails '{"name":"Ann"}'
raftboard post claims/build '{"pr":17}' --priority 2
raftboard post claims/ship '{"pr":17}' --needs claims/build --for deployer
raftboard post claims/report '{"pr":17}' --after 'claims/*'
printf 'id,city\n1,Oslo\n2,Lima\n' | raftboard post --from - --key 'claims/city-{id}'
date > 'day 1.log'; ls day*.log | raftboard post --from - --attach-from line`,
		Args: cobra.MaximumNArgs(2),
		Run: func(ctx context.Context, args []string) error {
			ctx = client.WithTrace(ctx, client.Trace{Parent: cli.Getenv("TRACEPARENT"), State: cli.Getenv("TRACESTATE")})
			if err := order.Check(); err != nil {
				return err
			}
			if asked != nil {
				if err := applyAsk(*asked, &order, &from); err != nil {
					return err
				}
			}
			if from.post.Child && !isInJob() {
				return exitcode.Usagef("leave out --child; in a batch, set RAFTBOARD_LEASE to the lease of one item", "--child works only inside a command of work or run")
			}
			if name != nil {
				if err := checkName(from, identical); err != nil {
					return err
				}
			}
			defer func() { a.endPost() }()
			files, err := transfer.Find(attach)
			if err != nil {
				return err
			}
			// This command's --key hides the global flag of that name, which gives the TLS key file. So each value may be either that file or
			// the template of --from. With --from, it is the template if it has a placeholder or is the only value.
			for _, key := range keys {
				if from.path != "" && (strings.Contains(key, "{") || len(keys) == 1) {
					from.template = key
				} else {
					a.g.TLS.Key = key
				}
			}
			if to != nil {
				if from.queue, err = a.parseQueue(*to); err != nil {
					return err
				}
				if from.template != "" || len(args) > 1 || identical {
					return exitcode.Usagef(a.console.Hint("{post-to $queue}, or {post-to-from $queue FILE}", from.queue),
						"--to makes a new key for each item, so leave out KEY, --key and --accept-identical")
				}
			}
			result, err := a.resultToAwait(wantsResult, from)
			if err != nil {
				return err
			}
			if from.path != "" {
				if len(args) > 0 || givenFlag(single) != "" {
					return exitcode.Usagef(a.postFromAdvice(from, cli.First(args)), "--from takes keys and values from the file, so leave out KEY, VALUE, --file and --text")
				}
				if identical {
					return exitcode.Usagef("leave out --accept-identical", "--from already skips the rows that exist with the same value")
				}
				from.hidden = attach.Hidden
				return a.postFrom(ctx, from, order, files)
			}
			if flag := givenFlag(backlog, "wait"); flag != "" {
				return exitcode.Usagef(a.postFromUsage(), "--%s needs --from FILE", flag)
			}
			if len(args) == 0 && to == nil {
				return exitcode.Usagef(a.console.Hint("{post-to QUEUE}, {post KEY}, or ")+a.postFromUsage(), "post needs a key and a value, or --from")
			}
			item := &boardpb.Item{}
			if to == nil {
				item.Key, args = args[0], args[1:]
			}
			hasValue := len(args) > 0 || value.File != "" || len(attach.Paths) > 0
			if to != nil && !hasValue {
				return exitcode.Usagef("add a VALUE; to read standard input, add - for one item, or --from - for an item from each line", "a value is missing")
			}
			if item.Value, err = value.ReadBeside(attach.Paths, a.console.In, args); err != nil {
				return err
			}
			applyFlags(order, item)
			if err := a.beginPost(ctx); err != nil {
				return err
			}
			mode := postMode{identical: identical, child: from.post.Child, result: result}
			if name != nil {
				return a.postNamed(ctx, *name, from.queue, item, files, mode)
			}
			if to != nil {
				return a.postTo(ctx, from.queue, item, files, mode)
			}
			return a.post(ctx, item, files, mode)
		}})
	c.Flags().Func("to", "post to this `queue`, such as emails, under a generated key", func(text string) error {
		to = &text
		return nil
	})
	value.Declare(single)
	from.declare(backlog)
	order.Declare(c, a.completer, cli.ItemUsage{
		Priority: "give the item this priority, `0..9` or a word such as high; 0 is claimed first (default 5)",
		Delay:    "keep the item from being claimed for this long, such as 90s or 7d",
		Needs:    "hold the item back until the items with these `keys` are done",
		After:    "hold the item back until the items with these `keys` or patterns are done, parked or cancelled",
		Assignee: "let only the worker with this `name` claim the item (default: anybody)"})
	transfer.AttachFlag(c.Flags(), &attach)
	c.Flags().BoolVar(&identical, "accept-identical", false, "succeed without a change if the item exists with the same value, files and options")
	c.Flags().BoolVar(&from.post.Child, "child", false, "in a job, mark the items as its children, which it may post again and wait for")
	c.Flags().Func("ask", "in a job, post a child as a question to the person of this `name`; no worker takes it", func(name string) error {
		asked = &name
		return nil
	})
	c.Flags().Func("name", "with --child or --ask, give the child this `name`; its first value then stands in later runs", func(text string) error {
		name = &text
		return nil
	})
	c.Flags().BoolVar(&order.AcceptGaps, "accept-gaps", false, "run the item even if inputs were removed or invalidated, instead of parking it; its result is marked incomplete")
	c.Flags().BoolVar(&order.Signal, "signal", false, "post the item as done, with VALUE as its result, for a job that waits for its key")
	c.Flags().BoolVar(&wantsResult, "result", false, "wait until a worker has done the item, and print only its result")
	backlog.Lookup("wait").Usage = "wait this long for --result (default: forever), or with --from for room on a full board (default: stop)"
	c.Flags().AddFlagSet(single)
	c.Flags().AddFlagSet(backlog)
	c.Flags().StringArrayVar(&keys, "key", nil, "with --from, make each key from this `template`; a value without { is the key file of --cert")
	c.ValidArgsFunction = a.completer.Keys
	return c
}

// givenFlag returns the name of a flag of the set that is on the command line, or "".
func givenFlag(fs *pflag.FlagSet, except ...string) (name string) {
	fs.VisitAll(func(f *pflag.Flag) {
		if f.Changed && cli.Getenv(cli.VariableOf(f)) == "" && !slices.Contains(except, f.Name) {
			name = f.Name
		}
	})
	return name
}

// post posts one item. An item without options is sent as a set. But a set would also succeed
// in a namespace that is not a queue, so post checks the namespace's mode first. A key without a namespace is sent as an enqueue,
// from which a node with --any-key learns that the key belongs to a queue.
func (a *app) post(ctx context.Context, item *boardpb.Item, files []transfer.File, mode postMode) error {
	identical := mode.identical || mode.child || item.Signal
	answer, err := a.remote.Describe(ctx)
	if err != nil {
		return err
	}
	namespaces := answer.GetHead().GetSettings().GetNamespaces()
	at := slices.IndexFunc(namespaces, func(ns *boardpb.Namespace) bool { return keynames.Match(ns.GetPattern(), item.Key) })
	hasNamespace := at >= 0
	if hasNamespace && namespaces[at].GetMode() != boardpb.Mode_MODE_LEASED {
		return a.notLeased(namespaces[at])
	}
	if len(files) > 0 {
		if item.Attachments, err = a.uploadInput(ctx, item.Key, files, identical); err != nil {
			return cli.Refused(err)
		}
	}

	isOrdered := item.Priority != nil || item.DelayMs > 0 || len(item.Needs) > 0
	hasOptions := isOrdered || isSteered(item) || item.AcceptGaps
	isPlain := !hasOptions && !identical
	cmd := &boardpb.Command{}
	if isPlain && hasNamespace {
		cmd.Op = &boardpb.Command_Set{Set: &boardpb.Set{Key: item.Key, Value: item.Value, Attachments: item.Attachments}}
		// Name the job that posts, if there is one. The client always does that for an enqueue, but not for a set.
		cmd.UnderItem = cli.Getenv("RAFTBOARD_KEY")
	} else {
		cmd.Op = &boardpb.Command_Enqueue{Enqueue: &boardpb.Enqueue{Items: []*boardpb.Item{item}, AcceptIdentical: mode.identical, Children: mode.child}}
	}
	rules := concurrent.Start(func() *wirepb.RulesAnswer { return a.rulesForNote(ctx, item.Key) })
	defer rules() // waits for the background read, so that it does not outlive this call
	r, err := a.sendPost(ctx, cmd)
	if mode.refusedAsExisting(err) {
		// If the item has lost its input, an enqueue restores that; otherwise the first refusal stands.
		again := &boardpb.Command{Op: &boardpb.Command_Enqueue{Enqueue: &boardpb.Enqueue{Items: []*boardpb.Item{item}}}}
		restored, failed := a.remote.Apply(ctx, again)
		if failed == nil || refusedWith(failed, boardpb.Code_CODE_LIMIT_BOARD_BYTES) {
			r, err = restored, failed
		}
	}
	if err != nil {
		return a.explainFailedPost(err, item.Key, mode)
	}
	if mode.result != nil {
		return a.printResultOf(ctx, item.Key, r.Rev, *mode.result)
	}
	return a.printOnePost(ctx, item, cmd, r, rules)
}

// refusedWith tells whether err is a refusal with the code.
func refusedWith(err error, code boardpb.Code) bool {
	e, is := errors.AsType[*exitcode.Refused](err)
	return is && e.Result.GetCode() == code
}

// refusedAsExisting tells whether a post that is not of a child was refused because its item exists. The board's code for that is
// NO_LEASE, since only the holder may write to an existing item.
func (m postMode) refusedAsExisting(err error) bool {
	return !m.child && refusedWith(err, boardpb.Code_CODE_NO_LEASE)
}

// explainFailedPost returns the error to show for a post of one item that has failed with err.
func (a *app) explainFailedPost(err error, key string, mode postMode) error {
	e, isRefusal := errors.AsType[*exitcode.Refused](err)
	if !isRefusal {
		return err
	}
	if e.Result.GetField() == "posted" || mode.refusedAsExisting(err) {
		return a.postedAlready(key, mode.identical || mode.child)
	}
	if queue, ok := keynames.ParseQueue(key); ok && queue != key {
		e.Result.Hint, e.Result.HintWording = a.console.Hint("to post under a generated key: {post-to $queue}", queue), nil
	}
	return err
}

// printOnePost prints the answer r to the command that has posted an item. rules waits for the queue rules, which are being read.
func (a *app) printOnePost(ctx context.Context, item *boardpb.Item, cmd *boardpb.Command, r *boardpb.Result, rules func() *wirepb.RulesAnswer) error {
	if r.GetTally().GetExisting() > r.GetTally().GetRestored() {
		o := append(jsonform.Result(r), jsonform.Obj("existing", 1)...)
		return a.console.Out.Print(render.View{Text: item.Key + " was posted already in the same way, and keeps its status", Names: []string{item.Key}, Object: render.From(o)})
	}
	if r.GetTally().GetRestored() > 0 {
		a.console.Warn("note: %s was on the board and had lost its input, which it now has again", item.Key)
	}
	posted := slices.All([]*boardpb.Item{item})
	defer func() { a.notePaused(rules(), posted) }()
	defer a.noteUnmatched(ctx, item.Key, posted)
	return a.console.PrintWrite("posted", cmd, r)
}

// uploadInput uploads the files of an item. It fails without uploading if the item exists and the post cannot be a
// repeat, because the board would refuse that post.
func (a *app) uploadInput(ctx context.Context, key string, files []transfer.File, identical bool) ([]*boardpb.Attachment, error) {
	b, err := a.remote.Board(ctx)
	if err != nil {
		return nil, err
	}
	// A job runs again from the top after a wait, and then repeats its posts.
	mayRepeat := identical || cli.Getenv("RAFTBOARD_KEY") != ""
	// An error of Get is ignored, because Upload meets it too and reports it.
	if got, _, _ := b.Get(ctx, key, client.ReadOptions{}); got.GetLease().GetPosted() && !mayRepeat {
		const compared = false
		return nil, a.postedAlready(key, compared)
	}
	return transfer.Write{Key: key, Files: files}.Upload(ctx, a.remote, a.console)
}

// postedAlready is the error for a key that is taken. compared says that an identical item would have been accepted.
func (a *app) postedAlready(key string, compared bool) error {
	if compared {
		return cli.Refusal(boardpb.Code_CODE_EXISTS, key+" was posted already with another value, other files or other options",
			a.console.Hint("choose another key, or edit the item; {why $key} shows its state", key))
	}
	return cli.Refusal(boardpb.Code_CODE_EXISTS, key+" was posted already", a.console.Hint("{why $key} shows its state; with --accept-identical, posting the very same item again is no error; "+
		"to add another item: {post-to $queue}", key, queueOf(key)))
}

func (a *app) notLeased(ns *boardpb.Namespace) error {
	return cli.Refusal(boardpb.Code_CODE_WRONG_MODE, fmt.Sprintf("namespace %s is %s: work is posted in leased ones", ns.GetPattern(), jsonform.ModeWord(ns.GetMode())),
		a.console.Hint("use set or append here; {schema} shows the leased namespaces"))
}
