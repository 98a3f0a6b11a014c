"""The answers of the real OpenAI, Anthropic and LangChain clients, which talk to a scripted model.

Those packages are slow to install and import, so only `tools/python.sh models` runs this file.
"""

import importlib
import json
import re
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import TypedDict

import anthropic
import openai
import pytest
from langchain_openai import ChatOpenAI
from langgraph.graph import MessagesState
from openai.types.chat import ChatCompletion
from pydantic import BaseModel
from test_langgraph_values import one_node
from test_step_values import in_two_attempts, reason_after_one_run

from raftboard.langgraph import RaftboardSaver


class Drink(BaseModel):
    name: str


TEXT = '{"name": "tea"}'
TOOL_CALL = {"id": "1", "type": "function", "function": {"name": "brew", "arguments": TEXT}}
MESSAGE = {"role": "assistant", "content": TEXT, "tool_calls": [TOOL_CALL], "reasoning_content": "A vendor's field."}
ANSWERS = {
    "/chat/completions": {
        "id": "1",
        "object": "chat.completion",
        "created": 1,
        "model": "scripted",
        "choices": [{"index": 0, "finish_reason": "stop", "message": MESSAGE}],
        "usage": {"prompt_tokens": 1, "completion_tokens": 2, "total_tokens": 3},
    },
    # Other vendors' servers, and models that are newer than the client, do not keep to the client's types.
    "/loose/chat/completions": {"choices": [{"finish_reason": "eos", "message": MESSAGE}]},
    "/responses": {
        "id": "1",
        "object": "response",
        "created_at": 1,
        "model": "scripted",
        "parallel_tool_calls": True,
        "tool_choice": "auto",
        "tools": [],
        "text": {"format": {"type": "json_schema", "name": "Drink", "schema": {"type": "object"}}},
        "output": [
            {"type": "reasoning", "id": "2", "summary": []},
            {
                "type": "message",
                "id": "3",
                "role": "assistant",
                "status": "completed",
                "content": [{"type": "output_text", "text": TEXT, "annotations": []}],
            },
        ],
    },
    "/embeddings": {
        "object": "list",
        "model": "scripted",
        "data": [{"object": "embedding", "index": 0, "embedding": [0.1, 1]}],
        "usage": {"prompt_tokens": 1, "total_tokens": 1},
    },
    "/v1/messages": {
        "id": "1",
        "type": "message",
        "role": "assistant",
        "model": "scripted",
        "content": [
            {"type": "thinking", "thinking": "Tea?", "signature": "x"},
            {"type": "text", "text": TEXT},
            {"type": "tool_use", "id": "2", "name": "brew", "input": {"name": "tea"}},
        ],
        "stop_reason": "tool_use",
        "usage": {"input_tokens": 1, "output_tokens": 2},
    },
}
ANSWERS["/loose/v1/messages"] = ANSWERS["/v1/messages"] | {"stop_reason": "a new reason"}
ANSWERS["/loose/responses"] = ANSWERS["/responses"] | {"service_tier": "a new tier"}


class ScriptedModel(BaseHTTPRequestHandler):
    def do_POST(self):
        self.server.requests.append(json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("X-Request-Id", "1")
        self.end_headers()
        self.wfile.write(json.dumps(ANSWERS[self.path]).encode())


@pytest.fixture(scope="module")
def model():
    with ThreadingHTTPServer(("127.0.0.1", 0), ScriptedModel) as server:
        server.url, server.requests = f"http://127.0.0.1:{server.server_port}", []
        threading.Thread(target=server.serve_forever).start()
        yield server
        server.shutdown()


@pytest.fixture(autouse=True)
def item(board, monkeypatch):
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    monkeypatch.setenv("LANGSMITH_TRACING_V2", "false")
    board.post("claims/a", 1)


def gpt(url):
    return openai.OpenAI(base_url=url, api_key="none")


def claude(url):
    return anthropic.Anthropic(base_url=url, api_key="none")


def chat(url):
    return ChatOpenAI(base_url=url, api_key="none", model="scripted")


ASK = {"model": "scripted", "messages": [{"role": "user", "content": "A drink?"}], "max_tokens": 9}
INPUT = {"model": "scripted", "input": "A drink?"}
CALLS = {
    "chat": lambda url: gpt(url).chat.completions.create(**ASK),
    "loose chat": lambda url: gpt(f"{url}/loose").chat.completions.create(**ASK),
    "parsed chat": lambda url: gpt(url).chat.completions.parse(**ASK, response_format=Drink),
    "response": lambda url: gpt(url).responses.create(**INPUT),
    "loose response": lambda url: gpt(f"{url}/loose").responses.create(**INPUT),
    "parsed response": lambda url: gpt(url).responses.parse(**INPUT, text_format=Drink),
    "embedding": lambda url: gpt(url).embeddings.create(**INPUT),
    "message": lambda url: claude(url).messages.create(**ASK),
    "loose message": lambda url: claude(f"{url}/loose").messages.create(**ASK),
    "parsed message": lambda url: claude(url).messages.parse(**ASK, output_format=Drink),
    "langchain": lambda url: chat(url).invoke("A drink?"),
    "parsed langchain": lambda url: chat(url).with_structured_output(Drink).invoke("A drink?"),
}


def shown(answer):
    """Show every class and field, but not the parameters of generic classes, which the clients leave open."""
    return re.sub(r"(?<=\w)\[~?\w+\]", "", repr(answer))


@pytest.mark.parametrize("call", CALLS)
def test_an_answer_without_its_type_costs_one_call_and_the_named_fix_works(board, model, call):
    def ask():
        return CALLS[call](model.url)

    reason = reason_after_one_run(board, ask)
    fix = re.search(r"pass returns=(\S+) \(from (\S+)\)", reason)
    assert fix, reason
    returns = eval(fix[1], vars(importlib.import_module(fix[2])) | {"Drink": Drink})
    board.retry("claims/a")
    original = ask()
    assert [*map(shown, in_two_attempts(board, lambda: original, returns))] == [shown(original)] * 2


@pytest.mark.parametrize("call", ["chat", "response", "message"])
def test_a_stored_answer_goes_back_to_the_model_as_it_came(board, model, call):
    original = CALLS[call](model.url)
    for answer in original, *in_two_attempts(board, lambda: original, type(original)):
        if call == "chat":
            gpt(model.url).chat.completions.create(**ASK | {"messages": [answer.choices[0].message]})
        elif call == "response":
            gpt(model.url).responses.create(**INPUT | {"input": answer.output})
        else:
            claude(model.url).messages.create(**ASK | {"messages": [{"role": "assistant", "content": answer.content}]})
    assert model.requests[-3] == model.requests[-2] == model.requests[-1]


def test_other_data_does_not_pass_for_an_answer(board):
    with board.claim("claims/a") as lease, pytest.raises(ValueError, match="choices"):
        lease.step("ask", lambda: {"error": "busy"}, returns=ChatCompletion)


@pytest.mark.parametrize("call", [call for call in CALLS if not call.startswith("parsed")])
def test_a_checkpoint_keeps_an_answer(board, model, call):
    original = CALLS[call](model.url)

    class State(TypedDict):
        answer: type(original)

    for node in lambda _: {"answer": original}, pytest.fail:
        graph = one_node(State, lambda state, node=node: node(state)).compile(saver := RaftboardSaver(board))
        with board.claim("claims/a"):
            assert shown(saver.run("t", graph, {})["answer"]) == shown(original)


def test_a_checkpoint_keeps_the_parsed_answer_inside_a_message(board, model):
    class State(MessagesState):
        drink: Drink

    builder = one_node(State, lambda state: {"messages": chat(model.url).invoke("A drink?", response_format=Drink)})
    for _ in range(2):
        graph = builder.compile(saver := RaftboardSaver(board))
        with board.claim("claims/a"):
            assert saver.run("t", graph, {})["messages"][0].additional_kwargs["parsed"] == Drink(name="tea")
