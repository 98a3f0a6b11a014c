"""A mistaken line is told its next step. If the message quotes code, the test runs it."""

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
from raftboard._errors import for_caller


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


def test_the_call_for_an_undeclared_key_lets_the_same_line_succeed(prompt, board):
    board.add_namespace("flat/*", "shared")
    for line, pattern in {
        "board.set('greeting', 7)": "greeting",
        "board.append('log/a/b', 7)": "log/**",
        "board.set('flat/a/b', 7)": "flat/*/**",
        "board.post_to('faxes', 7)": "faxes/*",
        "board.post_all([raftboard.Item('jobs/1', 7)])": "jobs/1",
    }.items():
        prompt.paste(*quoted(prompt.message(line)))
        prompt.run(line)
        assert [entry.value for entry in board.entries(pattern)] == [7]


def test_a_call_for_one_key_names_the_call_for_a_pattern(prompt):
    for line, call in {
        "board.get('facts/*')": "board.entries('facts/*')",
        "board.delete('facts/*', if_version=1)": "board.delete_all('facts/*')",
        "[entry for entry in board.history('facts/*')]": "board.keys(pattern)",
        "board.post('claims/*', 7)": "board.keys(pattern)",
    }.items():
        message = prompt.message(line)
        assert call in message
        assert "GET" not in message


def test_a_queue_goes_by_its_name(prompt, board):
    work = "board.work('emails', function, until_empty=True)"
    prompt.paste(*quoted(prompt.message(work)))
    board.add_namespace("deploy", "leased")
    for key in "emails/1", "emails/a/2", "deploy":
        board.post(key, 7)
    prompt.run(work)
    assert board.counts("emails")["done"] == len(list(board.results("emails/"))) == 2
    assert board.work("deploy", str, until_empty=True).done == 1
    assert "emails/**" in prompt.message("[key for key in board.keys('emails')]")


def test_a_claim_outside_a_block_is_told_to_enter_it(board):
    with pytest.raises(AttributeError, match="`with` statement"):
        _ = board.claim("claims/*").input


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


def test_a_mistaken_name_or_argument_names_ours(prompt):
    for guess, ours in {
        "board.incr('n')": "mutate(key, function)",
        "board.serach('a')": "did you mean search(text",
        "board.set('user:1', 1)": "joined by /",
        "board.mutate('count', lambda n: n + 7, default=0)": "board.add_namespace(",
        "board.set('seen:https://a.test/?p=1', 1)": "hash",
        "board.post('claims', 7)": "name of a queue",
        "[row for row in board.results(['a/1'])]": "board.result(key) for key in keys",
        "board.set('a', 1, cite='b')": "did you mean cites=?",
        "board.post_to('a', 1, delay='5s')": "delay=30",
        "board.post_to('a', 1, delay=__import__('datetime').timedelta(days=30))": "delay=2592000",
        "board.post_all([('a', 1)])": "raftboard.Item(key, value)",
        "board.work('a', function, retries=3)": "max_attempts=",
        "board.work('a', function, ride_out=3)": "pass retry_for=",
        "board.work('a')": "work(pattern, function, *, input=None, scope=None, concurrency=1,",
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
    with board.claim("claims/a") as lease, pytest.raises(TypeError, match="park="):
        lease.fail("declined", retry=False)


def test_a_guessed_attribute_names_ours_and_stays_missing(board):
    posted = board.post("claims/a", "cat")
    with board.claim("claims/a") as lease:
        lease.complete(1)
    hit = board.search("cat")[0]
    for thing, guess, ours in (
        (board, "put", "set(key, value)"),
        (lease, "payload", "input"),
        (posted, "id", "key"),
        (next(board.results("claims")), "value", "result"),
        (hit, "text", "snippet"),
        (hit, "rank", "score"),
        (next(board.watch("claims/*", after_rev=0)), "type", "kind"),
    ):
        assert not hasattr(thing, guess) and guess not in dir(thing)
        with pytest.raises(AttributeError, match=re.escape(ours)):
            getattr(thing, guess)
    with pytest.raises(TypeError, match=re.escape("lease.input['to']")):
        lease["to"]
    assert pickle.loads(pickle.dumps(hit)) == copy.deepcopy(hit) == hit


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
    assert "give the pattern claims/emails/**" in worker.stderr.readline()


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
