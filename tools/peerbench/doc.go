// Command peerbench runs the same work on raftboard, etcd, NATS JetStream, River and SQLite, and prints how they compare.
//
//	go run -C tools/peerbench . --rounds 5
//	go run -C tools/peerbench . --peers nats-sync,nats --workloads set,queue --callers 256 -o json >/tmp/nats.json
//	go run -C tools/peerbench . --workloads work,work-command
//	go run -C tools/peerbench . --rtt 80ms
//	go run -C tools/peerbench . --earlier "$(RELEASE=0.4.0 tools/compat.sh binary)" --workloads search,set:earlier
//	go run -C tools/peerbench . --from /tmp/nats.json --chart /tmp/nats.svg
//
// Jobs of a real size, from Go, Python and TypeScript and beside BullMQ, have their own command in jobs/, which tools/jobs.sh runs.
//
// One figure says little: the same machine differs by a fifth from one minute to the next. So the
// systems run beside each other, three nodes each with their data on one disk, and take turns. In each
// round raftboard does a work once, between the peers that do it too, and the next round reverses the
// order. A turn begins when all nodes are idle. What is printed is the median of the rounds' ratios with
// their spread. A round in which other processes took the processor is dropped, and counted.
//
// The load is that of `raftboard bench`, and its callers share as many connections on every side. etcd and
// NATS are built from their published source, run with their default settings and are asked through their own
// clients. This is a module of its own, so that raftboard depends on none of that.
//
// NATS runs twice. The peer nats-sync has sync_interval: always, and so waits for the disk as raftboard and
// etcd do. The peer nats has the default, and acknowledges before it syncs. Its callers connect to the
// stream's leader. etcd's client spreads its calls over all nodes, unless --etcd-at-leader is given.
//
// River keeps its jobs in Postgres, which must be installed: see --postgres. Without it, the other peers run.
// A primary streams to two standbys, and a commit waits until one of them has synced it. Each server has
// 1 GB of shared buffers. River's client has the settings of River's own benchmark, and a pool of
// --connections. If peerbench runs as root, Postgres runs as the user nobody.
//
// The peer earlier is the raftboard binary that --earlier names. This source's client drives both builds, so
// the ratio compares only the nodes. `tools/compat.sh speed` gives each build its own client.
//
// SQLite is the installed program sqlite3, asked through a pipe, without replicas. Its FTS5 table has the porter
// stemmer and is merged into one segment after loading. It runs in WAL mode, with the file mapped into memory.
//
// With --rtt, which needs root, the nodes of raftboard, etcd and NATS run in three network namespaces, and every
// packet between those is delayed. The callers connect to each system's leader without delay, and the report also gives
// the median latency in round trips. NATS has no row for get, because it answers a read without asking a majority.
// --also-rtt adds such rows to a run on loopback.
//
// # What the peers do
//
//   - set, set-long: a compare-and-set, on eight keys for each caller. NATS keeps 64 versions of a key, which
//     is its most, raftboard 100, and etcd all. set-long lasts long enough to include snapshots.
//   - claim-complete: etcd creates a key, and then changes it. Only raftboard has to post the items first.
//   - queue: NATS publishes to a work-queue stream, pulls one message and has its acknowledgement confirmed.
//     It drops the message then, whereas raftboard keeps the item and stores a result.
//   - complete-and-claim: every system gets one round trip for an item. etcd changes one key and creates the
//     next in one transaction. NATS pulls ahead in batches, and has each acknowledgement confirmed. NATS and
//     raftboard also post the items, in batches of 64, within the measured time.
//   - failover, failover-stopped: the longest time without any acknowledged write after SIGKILL or SIGSTOP
//     of the leader. This largely reflects each system's default election timeout.
//   - work: whole workers. raftboard posts --items with PostAll, and then runs Board.Work on one connection.
//     River inserts them with InsertManyFast, and then runs one client. Both have a slot for each caller, and
//     keep each item with its result. The time runs from the first post to the last acknowledged completion,
//     and then every result is checked. River frees a slot before its job's completion is stored, and stores
//     thousands at once. raftboard never holds more items than it has slots.
//   - work-rules: work with keep_done for a tenth of the items, a running limit of three quarters of the slots,
//     and a count from each job. A round fails if one of them has no effect.
//   - search, search-common, search-first: the mean time for the ten best hits by BM25 with their snippets, beside
//     100 writes a second. The --entries are overlapping passages of 300 bytes from the comments in Go's source.
//     search asks eight natural questions, and search-common five common words. Any word may match, and both sides
//     leave out words such as "the". search-first is the first question after loading. SQLite builds its index
//     while it loads, which is not timed.
//   - work-command: the time that `raftboard work -j 4 --until-empty -- cat` takes for items that were posted
//     before, against that of `xargs -P 4 -n 1 cat` for as many files. xargs stores nothing.
//
// The files: contest.go says which work is compared with which, and rounds.go takes turns. raftboard.go,
// etcd*.go, nats*.go, and river.go with postgres.go are the systems. failover.go and restart.go break
// leaders. httpwork.go and streams.go measure the HTTP port, and xargs.go commands. report.go prints, and
// chart.go draws. search.go and sqlite.go search. sites.go puts distance between the nodes.
package main
