"""A guessed line works, or its one message quotes code that does. Each test runs that code."""

import ast
import asyncio
import copy
import inspect
import math
import pickle
import re
from unittest import mock

import pytest

import raftboard
from raftboard._guess_words import ATTRIBUTES, KEYWORDS
from raftboard._snippets import for_caller


class Prompt:
    """Runs lines as Python's prompt does, with the placeholders that messages use."""

    def __init__(self, board):
        self.is_async = isinstance(board, raftboard.AsyncBoard)
        self.names = {"raftboard": raftboard, "board": board, "value": 7, "values": [7], "default": 0}
        self.names["function"] = mock.AsyncMock(return_value=[1]) if self.is_async else lambda _: [1]

    def paste(self, code):
        if running := eval(compile(code, "<line>", "exec", ast.PyCF_ALLOW_TOP_LEVEL_AWAIT), self.names):
            asyncio.run(running)

    def run(self, blocking_code):
        self.paste(for_caller(f"`{blocking_code}`", self.is_async).strip("`"))

    def message(self, blocking_code):
        with pytest.raises((raftboard.Error, TypeError, AttributeError)) as raised:
            self.run(blocking_code)
        return " ".join([str(raised.value), *getattr(raised.value, "__notes__", ())])


@pytest.fixture(params=[raftboard.connect, raftboard.connect_async])
def prompt(request, options):
    prompt = Prompt(request.param(**options))
    yield prompt
    prompt.run("board.close()")


def quoted(message):
    return re.findall(r"`([^`]*board\.[^`]*)`", message)


def test_one_message_clears_all_that_is_wrong_with_a_name(prompt, board):
    board.add_namespace("flat/*", "shared")
    for guess, pattern in {
        "board.set('greeting', 7)": "greeting",
        "board.mutate('count', lambda n: n + 7, default=0)": "count",
        "board.append('log/a/b', 7)": "log/**",
        "board.set('flat/a/b', 7)": "flat/**",
        "board.set('user:1', 7)": "user/1",
        "board.set('/config/a b', 7)": "config/a-b",
        "board.post('emails', 7)": "emails/*",
        "board.post('claims', 7)": "claims/*",
        "board.post('sms/*', 7)": "sms/*",
        "board.post_to('faxes', 7)": "faxes/*",
        "board.post_to('mail:out', 7)": "mail/out/*",
        "board.post_all([raftboard.Item('jobs/1', 7)])": "jobs/1",
    }.items():
        message = prompt.message(guess)
        for code in quoted(message):
            prompt.paste(code)
        if spelling := re.search("write ('.*') instead of ('.*')", message):
            prompt.run(guess.replace(spelling[2], spelling[1]))
        elif "repeat the call" in message:
            prompt.run(guess)
        assert [entry.value for entry in board.entries(pattern)] == [7], message


def test_a_queue_goes_by_its_name(prompt, board):
    work = "board.work('emails', function, until_empty=True)"
    prompt.paste(*quoted(prompt.message(work)))
    board.add_namespace("deploy", "leased")
    for key in "emails/1", "emails/a/2", "deploy":
        board.post(key, 7)
    prompt.run(work)
    assert board.counts("emails")["done"] == len(list(board.results("emails/"))) == 2
    assert board.work("deploy", str, until_empty=True).done == 1
    assert "'emails/**' instead of 'emails'" in prompt.message("[key for key in board.keys('emails')]")


@pytest.mark.parametrize("pattern", ["claims", "claims/*"])
def test_a_claim_of_a_queue_outside_a_block_needs_one_message(prompt, board, pattern):
    board.add_namespace("claims", "shared")
    board.post("claims/a", 1)
    prompt.names["pattern"] = pattern
    with pytest.raises(AttributeError) as raised:
        prompt.paste("board.claim(pattern).input")
    prompt.paste(*quoted(str(raised.value)))
    assert board.result("claims/a", timeout=0) == 7


@pytest.mark.parametrize("choice", [0, -1])
def test_each_way_out_of_a_refused_write_works(prompt, board, choice):
    board.append("facts/a", 1)
    for guess, values in {
        "board.mutate('draft', lambda n: n + 1)": [[1], 1],
        "board.set('draft', 7)": [7, 1],
        "board.delete('draft')": [1],
        "board.delete('facts/*')": [],
    }.items():
        prompt.paste(quoted(prompt.message(guess))[choice])
        assert [entry.value for entry in board.entries("**")] == values


def test_the_code_for_each_foreign_word_runs(prompt, board):
    board.add_namespace("keys/*", "shared")
    tables = ATTRIBUTES["Client"], *KEYWORDS.values()
    for number, code in enumerate(sorted({code for table in tables for code in quoted(" ".join(table.values()))})):
        queue = f"claims/{number}"
        key = "facts/a" if "append" in code else f"{queue}/a" if re.search(r"post\(|cancel|retry|why", code) else None
        prompt.names |= {"key": key or f"keys/{number}", "queue": f"{queue}/", "pattern": f"{queue}/*", "version": 1}
        board.post(f"{queue}/a", 7)
        if "retry" in code:
            with board.claim(key) as lease:
                lease.fail("bad", park=True)
        if "version" in code:
            board.set(prompt.names["key"], 1)
        if not re.search(r"post_and_wait|board\.result\(", code):  # These need a worker, and have their own tests.
            prompt.run(
                code.replace("claim(queue", "claim(pattern").replace(
                    "watch(pattern", "watch(pattern, after_rev=0, timeout=0"
                )
            )


def test_a_guessed_method_or_keyword_names_ours(prompt):
    wait = "await " if prompt.is_async else ""
    for guess, ours in {
        "board.incr('n')": f"{wait}board.mutate(",
        "board.enqueue('emails', 1)": f"`{wait}board.post_to(",
        "board.list()": "async for" if prompt.is_async else "[key for key in board.keys(",
        "board.serach('a')": "are search(text",
        "board.work('a', function, batch_size=2)": "board.work_batch(",
        "board.work('a', function, limit=2)": "cannot stop after",
        "board.set('seen:https://a.test/?p=1', 1)": "'seen/' + hashlib.sha256(",
        "[row for row in board.results(['a/1'])]": "board.result(key) for key in keys",
        "board.map('a', values)": f"[{wait}board.result(key) for key in [{wait}board.post_to(",
        "raftboard.Retry(after=2)": "RetryAfter(30)",
        "board.frobnicate()": "everyday calls are get(key)",
        "board.status('a/1')": "why/{key}",
        "board.lock('a', timeout=10)": "wait=10 limits the wait for the lock, and ttl=10",
        "board.get('a', 0)": "else default",
        "board.set('a', 1, ttl=60)": "keys do not expire",
        "board.set('a', 1, cite='b', name='ann')": "use cites= instead; a client acts under one name",
        "board.post(to='emails', value=1)": "board.post_to(",
        "board.post('a', 1, wait=True)": "board.post_and_wait(",
        "board.post_to('a', 1, delay='5s')": "delay=30",
        "board.post_to('a', 1, delay=__import__('datetime').timedelta(days=30))": "delay=2592000",
        "board.post_all([('a', 1)])": "raftboard.Item(key, value)",
        "board.work('a', function, retries=3)": "max_attempts=",
        "board.work('a')": "work(pattern, function, *, concurrency=1,",
        "board.ask('ann', 'Now?', wait=None)": "wait=30",
        "raftboard.connect(host='localhost')": "url=",
        "raftboard.Client()": "raftboard.connect()",
    }.items():
        assert ours in prompt.message(guess)


def test_an_agent_without_a_name_acts_under_its_own(options, board):
    with raftboard.connect(**options | {"name": None, "agent": "carol"}) as carol:
        carol.append("facts/a", "a pool")
    assert [hit.author for hit in board.search("pool", pattern="facts/")] == ["carol"]


def test_a_final_slash_reads_the_keys_below_it_but_deletes_none(board):
    board.append("facts/a", 1)
    with pytest.raises(ValueError, match=re.escape("delete_all('facts/**')")):
        board.delete_all("facts/")
    assert list(board.keys("facts/")) == ["facts/a"]


def test_a_guessed_keyword_of_a_lease_names_ours(board):
    with board.claim("claims/a") as lease, pytest.raises(TypeError, match="park=True"):
        lease.fail("declined", retry=False)


def test_a_guessed_attribute_names_ours_and_stays_missing(board):
    posted = board.post("claims/a", "cat")
    with board.claim("claims/a") as lease:
        lease.complete(1)
    hit = board.search("cat")[0]
    for thing, guess, ours in (
        (board, "put", "board.set"),
        (lease, "payload", "lease.input"),
        (posted, "get", "board.result"),
        (next(board.results("claims")), "value", "`.result`"),
        (hit, "text", "`.snippet`"),
        (hit, "rank", "score"),
        (next(board.watch("claims/*", after_rev=0)), "type", "`.kind`"),
    ):
        assert not hasattr(thing, guess) and guess not in dir(thing)
        with pytest.raises(AttributeError, match=re.escape(ours)):
            getattr(thing, guess)
    with pytest.raises(TypeError, match=re.escape("lease.input['to']")):
        lease["to"]
    assert pickle.loads(pickle.dumps(hit)) == copy.deepcopy(hit) == hit
    assert not set(" ".join(ATTRIBUTES["Client"]).split()) & set(dir(board))


def test_the_checked_methods_can_be_inspected_and_patched(board, options):
    assert inspect.iscoroutinefunction(raftboard.connect_async(**options).get)
    assert next(iter(inspect.signature(board.get).parameters)) == "key"
    with mock.patch.object(raftboard.Board, "get", return_value=1):
        assert board.get("draft") == 1


def test_a_misspelt_queue_is_not_empty_in_silence(board, caplog, start_script):
    board.work("claims/emials/*", str, until_empty=True)
    assert not list(board.results("claims/emials/*"))
    assert caplog.text.count("no item matches claims/emials/*") == 2
    worker = start_script("raftboard.connect(**options).work('claims/emails', str)")
    assert "write claims/emails/**" in worker.stderr.readline()


def test_a_watch_of_a_name_has_the_keys_below_it(any_key_url):
    with raftboard.connect(any_key_url, timeout=60) as board:
        watch = board.watch("letters", "cache/", "motto", timeout=0)
        keys = [board.post_to("letters", 1), board.set("cache/a/b", 1).key, board.set("motto", 1).key]
        assert [event.key for event in watch] == keys


def test_delete_all_says_that_it_leaves_nested_keys(board, caplog):
    board.post("claims/a/b", 1)
    assert board.delete_all("claims/*") == board.delete_all("claims/a") == 0
    assert caplog.text.count("such as claims/a/b") == 2


def test_the_counts_of_a_misspelt_queue_warn_once(board, caplog):
    assert board.counts("claims/emials/") == board.counts("claims/emials/")
    assert caplog.text.count("no item matches claims/emials/**") == 1


def test_progress_takes_a_number_or_a_dict(board, caplog):
    for key, state in ("claims/a", 50), ("claims/b", {"page": 1}):
        board.post(key, state)
        assert board.work(key, lambda lease: lease.progress(lease.input), until_empty=True).done == 1
        assert board.logs(key).attempts[0].progress == str(state)
    assert caplog.text.count("only as text") == 1


def test_an_answer_taken_for_a_dict_or_a_list_says_what_to_write(board):
    board.set("draft", {"a": 1})
    with pytest.raises(TypeError, match=re.escape("`.value['a']`")):
        board.get("draft")["a"]
    with pytest.raises(TypeError, match=re.escape("pass it to list()")):
        len(board.keys())


def test_an_address_gets_its_url(node):
    for address, url in (node.http[0], node.urls[0]), ("localhost:8970", "http://localhost:8972"):
        with pytest.raises(ValueError, match=f"write it like '{url}'"):
            raftboard.connect(address)


def test_a_star_says_that_it_leaves_out_nested_keys(board, caplog):
    board.set("draft", 1)
    assert list(board.keys("*")) == ["draft"] and not caplog.text
    board.append("facts/a", 1)
    assert list(board.keys("*")) == ["draft"] and "** matches all keys" in caplog.text


def test_a_lock_can_wait_without_end(options, bob, relay):
    async def take():
        async with (
            raftboard.connect_async(**options | {"url": relay.url}) as board,
            board.lock("leader", wait=math.inf) as lock,
        ):
            return lock.paths

    async def hand_over():
        with bob.lock("leader"):
            waiter = asyncio.create_task(take())
            await asyncio.to_thread(relay.await_request, b"wait_ms")
        return await waiter

    assert asyncio.run(hand_over()) == ["leader"]
