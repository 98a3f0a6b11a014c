"""LangGraph's checkpointer. Each method is written once, for asyncio, and `_blocking` makes its blocking form.

A *thread* is LangGraph's word for one series of checkpoints. A *hold* is this client's state for one lease.
A *place* stores the checkpoints: `Steps` as steps of the job's item, or `Keys` as keys below a prefix.
In a stored record, the member "about" says what the record belongs to, and "data" is its content.
"""

import copy
from collections.abc import AsyncIterator, Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from functools import wraps
from typing import Any, Concatenate, ParamSpec, Self
from weakref import WeakKeyDictionary, WeakValueDictionary

from langchain_core.runnables import RunnableConfig
from langgraph.checkpoint.base import WRITES_IDX_MAP, BaseCheckpointSaver, CheckpointTuple, get_checkpoint_metadata
from langgraph.constants import START
from langgraph.types import Command

from . import AsyncBoard, Board
from ._engine import BlockingRunner, Coro, Runner, T, drive
from ._graph_storage import (
    Changed,
    Keys,
    Memory,
    Row,
    Steps,
    Thread,
    checked_prefix,
    checkpoints,
    digest,
    forget_answers,
    note_answers,
    position,
    position_of,
    retried,
)
from ._graph_values import KnownGraphs, Values, fingerprint
from ._holding import Hold
from ._job_context import current_hold, steps_around_caller
from ._records import Object

P = ParamSpec("P")

# LangGraph stores the writes of parallel branches from threads that lack the job's context variables.
# So a run's first read notes the lease in that run's own copy of the config.
_LEASE = "__pregel_raftboard_lease"
_holds: WeakValueDictionary[int, Hold] = WeakValueDictionary()
# For each attempt, the threads that it has used. Each thread maps to the state of the job's output files when its
# run began, or to None once the graph has changed those files.
_known_threads: WeakKeyDictionary[Hold, dict[str, object]] = WeakKeyDictionary()
_BREAKPOINTS = "interrupt_before", "interrupt_after"
_INPUT = "__raftboard_input"  # This key of the config carries the fingerprint of a run's input to each checkpoint.
# These writes say what happened to a task, and are not its output. With __error_source_node__, a resumed graph goes to
# the error_handler of the node that failed.
_CONTROL_WRITES = {*WRITES_IDX_MAP, "__error_source_node__"}
_STATE_ADVICE = "use plain data, or name the exact class in its field and in the state's schema"
_NO_TASK = "00000000-0000-0000-0000-000000000000"


def _blocking(method: Callable[Concatenate[Any, P], Coro[T]]) -> Callable[Concatenate[Any, P], T]:
    """Make the blocking form of a method. It keeps the signature, because LangGraph inspects that of put_writes."""
    call: Callable[..., T] = wraps(method)(lambda self, *args, **kwargs: drive(method(self._twin(), *args, **kwargs)))
    return call


class RaftboardSaver(BaseCheckpointSaver[int]):
    """Keeps checkpoints as steps of the job that calls the graph, or with a `prefix` as keys below that.

    Concurrent jobs may share one saver and one graph. Start the graph with `run`, so that a later attempt resumes it.
    `types` lists the classes that a state may hold beside those of the graph's schema, messages, dates and the like.

    >>> from typing import TypedDict
    >>> from langgraph.graph import START, StateGraph
    >>> from raftboard.langgraph import RaftboardSaver
    >>> class State(TypedDict):
    ...     text: str
    >>> builder = StateGraph(State).add_node("shout", lambda state: {"text": state["text"].upper()})
    >>> saver = RaftboardSaver(board)
    >>> graph = builder.add_edge(START, "shout").compile(checkpointer=saver)
    >>> def job(lease):
    ...     return saver.run("main", graph, lease.input)
    >>> posted = board.post("claims/graph", {"text": "raft"})
    >>> summary = board.work("claims/graph*", job, until_empty=True)
    >>> board.result("claims/graph")
    {'text': 'RAFT'}
    """

    def __init__(self, board: Board | AsyncBoard, *, prefix: str | None = None, types: Iterable[type] = ()) -> None:
        self._board = board
        self._prefix = None if prefix is None else checked_prefix(prefix)
        self._graphs = KnownGraphs()
        self._values = Values(types, self._graphs.classes)
        self._memory = Memory()
        self._run = Runner()
        super().__init__(serde=self._values.serde)

    def with_allowlist(self, extra_allowlist: object) -> Self:
        """Make no copy, because the saver finds the classes of a schema itself."""
        return self

    def run(self, thread_id: str, graph: Any, input: Any, config: RunnableConfig | None = None, **options: Any) -> Any:
        """Invoke a graph, or resume it if the thread has begun. Each checkpoint is stored before the next node runs.

        Like a step, a finished thread gives its result again. A Command is always passed on, to answer an interrupt.
        A new input needs a new thread. With the same thread this raises ValueError, unless an earlier attempt at the
        item began that thread. Then it warns and resumes, as a step does whose arguments have changed.
        """
        with self._noting_end(thread_id):
            return graph.invoke(**self.prepare(thread_id, graph, input, config, **options))

    async def arun(self, thread_id: str, graph: Any, input: Any, config: Any = None, **options: Any) -> Any:
        """Like `run`, for asyncio."""
        with self._noting_end(thread_id):
            return await graph.ainvoke(**await self.aprepare(thread_id, graph, input, config, **options))

    async def aprepare(self, /, thread_id: str, graph: Any, input: Any, config: Any = None, **options: Any) -> Object:
        """Return the arguments that `run` gives to `invoke`, for use with `stream`."""
        if getattr(graph.checkpointer, "_memory", None) is not self._memory:  # LangGraph may have copied the saver.
            raise ValueError("the graph does not use this saver: build it with compile(checkpointer=saver)")
        self._graphs.add(getattr(graph, "bound", graph))  # `with_listeners` and the like wrap the graph.
        for each in graph, *dict(graph.get_subgraphs(recurse=True)).values():
            if any(options.get(at) or getattr(each, f"{at}_nodes", ()) for at in _BREAKPOINTS):
                raise ValueError(f"resuming would run past {' or '.join(_BREAKPOINTS)}: call interrupt() in a node")
        place, name = self._place(), digest(str(thread_id))
        # This is about the present attempt only. An earlier attempt may have run the thread.
        is_first_run = isinstance(place, Steps) and name not in _known_threads.get(place.hold, ())
        thread = self._thread(thread_id)
        config = config or {}
        if hold := self._hold_of_caller():
            hold.steps.graph_runs[str(thread_id)] = hold.steps.graph_runs.get(str(thread_id), 0) + 1
        if isinstance(place, Steps):
            _known_threads[place.hold][name] = place.hold.workspace.files_of_result()
            wrote = await self._run(place.read(f"wrote-files/{name}"))
            # An earlier attempt's graph has written files, which this attempt lacks. So the thread starts afresh.
            if wrote.value not in (None, place.hold.grant["generation"]):
                if isinstance(input, Command):
                    raise ValueError("this attempt lacks the files that the graph wrote: first run it with its input")
                await self._run(thread.prune())
                await self._run(place.commit({wrote.name: None}, {}))
        newest = await self._newest(thread.folder_of("", None), 1)
        if isinstance(place, Keys):
            await self._refuse_forgotten_answers(place, thread_id, has_begun=bool(newest))
        resumes = bool(newest) and not isinstance(input, Command)
        # `given` and `began_with` are fingerprints: of this call's input, and of the input that began the thread.
        given = None if input is None or isinstance(input, Command) else self._fingerprint(input)
        began_with = (await self._run(thread.load(newest[0][0], "about"))).get("input") if newest else given
        if resumes and given:
            began_with = began_with or await self._last_input(thread_id)
            if began_with != given:
                self._report_other_input(thread_id, is_known=bool(began_with), is_new_attempt=is_first_run)
        if resumes and is_first_run and isinstance(place, Steps):
            place.hold.steps.resumed = True
            place.hold.attempt_log.write(
                f"the thread {thread_id} has run before, so it resumes from its last checkpoint\n"
            )
        config = {
            **config,
            "configurable": config.get("configurable", {}) | {"thread_id": thread_id, _INPUT: began_with},
        }
        return {"input": None if resumes else input, "config": config, "durability": "sync"} | options

    async def aput(self, config: RunnableConfig, checkpoint: Any, metadata: Any, new_versions: Any) -> RunnableConfig:
        about = _about(config)  # The config still has the id of the previous checkpoint, which becomes the parent.
        metadata = get_checkpoint_metadata(config, metadata)
        about |= {"id": checkpoint["id"], "parent": about["id"], "channels": [*checkpoint["channel_values"]]}
        about |= {"metadata": self._dump(metadata, self._place()), "run": str(metadata.get("run_id", "")) or None}
        snapshots = [name for name, v in checkpoint["channel_values"].items() if type(v).__name__ == "_DeltaSnapshot"]
        about["deltas"] = [*snapshots, *(metadata.get("counters_since_delta_snapshot") or ())]
        about["input"] = config["configurable"].get(_INPUT)
        self._check(checkpoint["channel_values"].items(), self._place(), is_state=True)
        await self._run(self._thread(about["thread"]).put(about, self._dump(checkpoint, self._place())))
        return _config(about, "id")

    async def aput_writes(
        self, config: RunnableConfig, writes: Sequence[tuple[str, Any]], task_id: str, task_path: str = ""
    ) -> None:
        about = _about(config) | {"task": task_id, "path": task_path}
        place = self._place(_holds.get(config["configurable"].get(_LEASE, 0)))
        # The answer to an interrupt is stored by the task that takes it. LangGraph also writes a copy that belongs to
        # no task. That copy is dropped, because it would answer the next interrupt too.
        if task_id == _NO_TASK:
            writes = [write for write in writes if write[0] != "__resume__"]
        # The task has failed. Its output is dropped, because a task with any stored output counts as done.
        if isinstance(dict(writes).get("__error__"), BaseException):
            writes = [write for write in writes if write[0] in _CONTROL_WRITES]
        self._check([write for write in writes if write[0] != "__error__"], place, is_state=False)
        data = {str(WRITES_IDX_MAP.get(write[0], n)): self._dump([*write], place) for n, write in enumerate(writes)}
        if isinstance(place, Steps):
            await self._note_changed_files(place, digest(about["thread"]))
        await self._run(Thread(place, digest(about["thread"]), self._memory).put(about, data))

    async def aget_tuple(self, config: RunnableConfig) -> CheckpointTuple | None:
        async def read() -> CheckpointTuple | None:
            found = await self._newest(thread.folder_of(about["namespace"], about["id"]), 1)
            return await self._load(thread, found[0], {}) if found else None

        self._graphs.add_callers()
        about, place = _about(config), self._place()
        # "__pregel_runtime" shows that a graph is running, and that this is no mere look at its state.
        is_running = "__pregel_runtime" in config["configurable"]
        if is_running:
            self._note_start(about["thread"])
        if is_running and isinstance(place, Steps):
            config["configurable"][_LEASE] = id(place.hold)
            _holds[id(place.hold)] = place.hold
            name = digest(about["thread"])
            if name not in _known_threads.get(place.hold, ()) and await self._newest(f"records/{name}", 1):
                advice = f"resume it with saver.run({about['thread']!r}, graph, input), since invoke would start over"
                place.hold.unfit_values.append(error := RuntimeError(f"an earlier attempt began the thread: {advice}"))
                raise error
        thread = self._thread(about["thread"])
        return await retried(read)

    async def alist(
        self, config: RunnableConfig | None, *, filter: Any = None, before: Any = None, limit: int | None = None
    ) -> AsyncIterator[CheckpointTuple]:
        self._graphs.add_callers()
        where = (config or {}).get("configurable", {})
        only = where.get("checkpoint_id")
        bound = before and before["configurable"].get("checkpoint_id")
        folder = "records"  # This folder has a folder for each thread, which has one for each namespace.
        threads = dict[str, Thread]()  # Holds only the last thread, which the next checkpoint may share.
        if "thread_id" in where:
            thread, namespace = self._thread(where["thread_id"]), where.get("checkpoint_ns")
            folder = thread.folder if namespace is None else thread.folder_of(namespace, only)
        # The board can apply the limit only if the folder has a single namespace, and nothing is filtered out here.
        in_order = folder.count("/") > 1 and not (filter or bound)
        for group in await self._newest(folder, limit if in_order else None):
            at, name = position_of(group[0]), group[0].name.split("/")[1]
            if limit == 0 or not _is_selected(at, only, bound):
                continue
            threads = {name: threads.get(name) or Thread(self._place(), name, self._memory)}
            try:
                if found := await self._load(threads[name], group, filter or {}):
                    limit = limit and limit - 1
                    yield found
            except Changed:
                # A chunk is missing. That is no error if the whole checkpoint was pruned meanwhile.
                if (await self._run(self._place().read(group[0].name))).value:
                    raise

    def pattern_of(self, thread_id: str) -> str:
        """Return the pattern of all keys of a thread, for `board.erase`. Those keys have only a hash of its id."""
        if not self._prefix:
            raise ValueError("without a prefix, a thread has no keys of its own: erase its item instead")
        return f"{self._prefix}/*/{digest(str(thread_id))}/**"

    async def adelete_thread(self, thread_id: str) -> None:
        await self._run(self._thread(thread_id).prune())
        if isinstance(place := self._place(), Keys):
            await self._run(forget_answers(place, digest(str(thread_id))))

    async def adelete_for_runs(self, run_ids: Sequence[str]) -> None:
        runs, place = frozenset(map(str, run_ids)), self._place()
        rows = await self._run(place.below("records", values=False)) if runs else []
        for name in {row.name.split("/")[1] for row in rows}:
            await self._run(Thread(place, name, self._memory).prune(runs=runs))

    async def acopy_thread(self, source_thread_id: str, target_thread_id: str) -> None:
        source, target = self._thread(source_thread_id), self._thread(target_thread_id)
        await self._run(retried(lambda: source.copy_to(target, str(target_thread_id))))

    async def aprune(self, thread_ids: Sequence[str], *, strategy: str = "keep_latest") -> None:
        if strategy not in ("keep_latest", "delete") or isinstance(thread_ids, str):
            raise ValueError('pass a list of threads, and the strategy "keep_latest" or "delete"')
        for thread_id in thread_ids:
            await self._run(self._thread(thread_id).prune(keep_latest=strategy == "keep_latest"))

    async def _refuse_forgotten_answers(self, place: Keys, thread_id: str, *, has_begun: bool) -> None:
        hold = self._hold_of_caller()
        if hold and not await self._run(note_answers(place, hold, digest(str(thread_id)), has_begun=has_begun)):
            with self._parking(place):
                raise ValueError(
                    f"the thread {thread_id!r} has used an answer that its job has since forgotten, and a thread below "
                    f"a prefix cannot go back: call saver.delete_thread({thread_id!r}), and retry the item with "
                    "forget_steps=True"
                )

    async def _note_changed_files(self, place: Steps, thread: str) -> None:
        """Record that the graph has changed the job's files, so that a later attempt starts it afresh.

        That attempt would otherwise skip the nodes which wrote the files, and complete the item without them.
        """
        known = _known_threads.get(place.hold, {})
        if known.get(thread) not in (None, place.hold.workspace.files_of_result()):
            await self._run(place.commit({f"wrote-files/{thread}": place.hold.grant["generation"]}, {}))
            known[thread] = None
            place.hold.attempt_log.write("the graph has changed the job's files, so a later attempt starts it afresh\n")

    async def _newest(self, folder: str, count: int | None) -> list[list[Row]]:
        """Read at least so many checkpoints of a namespace, each with its tasks, the newest first.

        A checkpoint's rows are known to be complete only once the listing has reached the next checkpoint.
        """
        limit = count and 8 * count  # This is a first guess at the number of rows.
        while True:
            found = checkpoints(rows := await self._run(self._place().below(folder, limit or None)))
            if not (count and limit):  # The listing had no limit.
                return found
            if len(rows) < limit or len(found) > count:
                return found
            limit *= 4

    async def _load(self, thread: Thread, rows: list[Row], wanted: Object) -> CheckpointTuple | None:
        about = await self._run(thread.load(rows[0], "about"))
        metadata = self._values.load(about["metadata"])
        if any(metadata.get(name) != value for name, value in wanted.items()):
            return None
        await self._run(thread.check_history(rows[0], about))
        tasks = [[await self._run(thread.load(row, member)) for member in ("about", "data")] for row in rows[1:]]
        tasks.sort(key=lambda task: (task[0]["path"], task[0]["task"]))
        writes = [(task["task"], *self._values.load(write)) for task, data in tasks for write in data.values()]
        checkpoint = self._values.load(await self._run(thread.load(rows[0], "data")))
        parent = _config(about, "parent") if about["parent"] else None
        return CheckpointTuple(_config(about, "id"), checkpoint, metadata, parent, writes)

    def _dump(self, value: Any, place: Keys | Steps) -> Any:
        with self._parking(place):
            return self._values.dump(value)

    def _check(self, values: Iterable[tuple[str, Any]], place: Keys | Steps, *, is_state: bool) -> None:
        """Refuse values that a resumed graph would get changed."""
        with self._parking(place):
            for channel, value in list(values):
                for loss in self._values.losses(value, f"state[{channel!r}]"):
                    is_update = not is_state or channel.startswith("__")
                    if loss.is_tuple_as_list and is_update:  # A reducer takes ("user", "hi") as a list too.
                        continue
                    advice = "use a list" if loss.is_tuple_as_list else loss.advice or _STATE_ADVICE
                    raise TypeError(f"a checkpoint does not survive as JSON: {loss}: {advice}")

    def _fingerprint(self, input: Any) -> str:
        with self._parking(self._place()):
            return fingerprint(self._values.dump_as_langgraph(input))

    async def _last_input(self, thread_id: str) -> str | None:
        """Search the history of a thread that has no fingerprint, because `invoke` ran it."""
        thread = self._thread(thread_id)
        for rows in await self._newest(thread.folder_of("", None), None):
            if found := await self._load(thread, rows, {"source": "input"}):
                values = found.checkpoint["channel_values"]
                return self._fingerprint(values[START]) if START in values else None
        return None

    def _report_other_input(self, thread_id: str, *, is_known: bool, is_new_attempt: bool) -> None:
        """Raise or warn because a thread is resumed with another input than it began with.

        A new attempt only warns. Its item is the same, and its input may differ only because a prompt holds the time.
        """
        earlier = "another input" if is_known else "an input that is no longer known"
        message = (
            f"the thread {thread_id!r} began with {earlier}, so this input is not used: give each input its own "
            "thread id, pass None to resume the thread, or call graph.invoke to add a turn to it"
        )
        if not is_new_attempt:
            with self._parking(self._place()):
                raise ValueError(message)
        if isinstance(place := self._place(), Steps):
            place.hold.warn(message)

    @contextmanager
    def _parking(self, place: Keys | Steps) -> Iterator[None]:
        """Make a TypeError or ValueError of the block park the item, because every attempt would meet it."""
        try:
            yield
        except (TypeError, ValueError) as error:
            if isinstance(place, Steps):
                place.hold.unfit_values.append(error)
            elif hold := self._hold_of_caller():
                hold.unfit_values.append(error)
            raise

    def _note_start(self, thread: str) -> None:
        """Keep the job's pools from posting without a node, if a later attempt would resume this graph."""
        hold = self._hold_of_caller()
        if hold and (not self._prefix or thread in hold.steps.graph_runs):
            hold.steps.running_graphs[thread] = steps_around_caller(hold)

    @contextmanager
    def _noting_end(self, thread_id: object) -> Iterator[None]:
        """Let the job's pools post again after the block, when they can no longer be working for a node."""
        try:
            yield
        finally:
            if hold := self._hold_of_caller():
                hold.steps.running_graphs.pop(str(thread_id), None)

    def _hold_of_caller(self) -> Hold | None:
        session = self._board._session
        return current_hold(session.config.board, session.incarnation)

    def _place(self, hold: Hold | None = None) -> Keys | Steps:
        """Return where the checkpoints go: below the saver's prefix, or into the steps of the caller's item."""
        if self._prefix:
            return Keys(self._board._session, self._prefix)
        if hold := hold or self._hold_of_caller():
            return Steps(hold)
        raise RuntimeError(
            "this RaftboardSaver keeps checkpoints with an item, so call the graph in a job of board.work or in a "
            "`with lease` block; to keep them as keys instead, give the saver a prefix"
        )

    def _thread(self, thread_id: object) -> Thread:
        if isinstance(place := self._place(), Steps):
            known, name = _known_threads.setdefault(place.hold, {}), digest(str(thread_id))
            if name not in known:
                known[name] = place.hold.workspace.files_of_result()
        return Thread(place, digest(str(thread_id)), self._memory)

    def _twin(self) -> "RaftboardSaver":
        """Return a copy of the saver that waits by blocking."""
        twin = copy.copy(self)
        twin._run = BlockingRunner()
        return twin

    prepare = _blocking(aprepare)
    put = _blocking(aput)
    put_writes = _blocking(aput_writes)
    get_tuple = _blocking(aget_tuple)
    delete_thread = _blocking(adelete_thread)
    delete_for_runs = _blocking(adelete_for_runs)
    copy_thread = _blocking(acopy_thread)
    prune = _blocking(aprune)

    def list(self, config: RunnableConfig | None, **options: Any) -> Iterator[CheckpointTuple]:
        found: Any = RaftboardSaver.alist(self._twin(), config, **options)
        with suppress(StopAsyncIteration):
            while True:
                yield drive(anext(found))


def _is_selected(at: str, only: str | None, before: str | None) -> bool:
    """Whether the checkpoint at the position `at` has the id `only`, and is older than `before`, if these are given.

    Positions sort the newest first, so an older checkpoint has a greater one.
    """
    if only and at != position(only):
        return False
    return not before or at > position(before)


def _about(config: RunnableConfig) -> Object:
    where = config["configurable"]
    namespace = where.get("checkpoint_ns", "")
    return {"thread": str(where["thread_id"]), "namespace": namespace, "id": where.get("checkpoint_id")}


def _config(about: Object, which: str) -> RunnableConfig:
    where = {"thread_id": about["thread"], "checkpoint_ns": about["namespace"], "checkpoint_id": about[which]}
    return {"configurable": where}
