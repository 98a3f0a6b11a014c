// Boards with something on every screen.
import { api } from "./harness.ts";

export async function newBoard(name: string, settings?: object) {
  await api("boards", { board: name, ...settings });
  const call = (path: string, body?: unknown, agent?: string, method?: string) => api(`boards/${name}/${path}`, body, agent, method);
  const post = (names: string[], more = {}) =>
    call("items", { items: names.map((n) => ({ key: `claims/${n}`, value: { task: n, depth: 2 }, ...more })) });
  const claim = (item: string, agent: string, ttl_ms = 1_800_000) => call("claims", { key: `claims/${item}`, ttl_ms }, agent);
  const finish = async (item: string, agent: string, how: string, body: object) =>
    call(`claims/${(await claim(item, agent)).lease}/${how}`, body, agent);
  const status = async (item: string) => (await call(`keys/claims/${item}`)).lease.status;
  return { call, post, claim, finish, status };
}

export const numbered = (prefix: string, count: number) => Array.from({ length: count }, (_, i) => `${prefix}-${i}`);

/** With `text`, that stands wherever an agent may write freely. */
export async function researchBoard(name: string, text?: string) {
  const board = await newBoard(name);
  const { call, post, claim, finish } = board;
  await post(["parse-annual-report", "compare-pricing", "fetch-patents", "list-vendors"], text && { value: text, summary: text });
  await claim("compare-pricing", "analyst-1");
  await finish("parse-annual-report", "scout-1", "fail", { reason: text ?? "the download timed out" });
  await finish("parse-annual-report", "scout-2", "fail", { reason: text ?? "the PDF is protected by a password", park: true });
  await finish("fetch-patents", "scout-1", "fail", { reason: text ?? "429 Too Many Requests", retry_after_ms: 3_600_000 });
  await finish("list-vendors", "scout-2", "complete", { result: ["Acme", "Initech"] });
  const needs = {
    scope: [],
    market: ["scope"],
    pricing: ["scope"],
    patents: ["scope"],
    analysis: ["market", "pricing"],
    report: ["analysis", "patents"],
  };
  await call("phases", { phases: Object.entries(needs).map(([id, dependencies]) => ({ id, dependencies, name: text })) });
  await call("phases/scope/write", { patch: { region: "EU" }, version_read: 0, complete: true });
  await call("phases/pricing/write", { patch: { vendors: 12 }, version_read: 0 }, "analyst-1");
  await call("phases/market/write", { patch: { market_size: text ?? 4200 }, version_read: 0 }, "analyst-2");
  await call(
    "phases/market/resolve",
    '{"strategy":"escalate","local":{"market_size":9007199254740993},"version_read":0,"version_seen":1}',
    "analyst-2",
  );
  await call(
    "transcript",
    { content: text ?? "Two sources disagree about the size of the market. Which do we trust?", label: text },
    "analyst-2",
  );
  await call("transcript", { content: "The newer one counts services too.", to: 1 }, "scout-1");
  await call("transcript", { content: "The crawler is back.", desk: "ops" });
  await call("memory", {
    command: "create",
    path: "/shared_memory/notes/plan.md",
    file_text: text ?? "# Plan\n\n1. List the vendors.\n2. Compare their prices.\n",
  });
  return board;
}

export const traceback = (error: string) =>
  `Traceback (most recent call last):
  File "/srv/eval/run.py", line 88, in <module>
    answer = grade(ask(item["prompt"]))
  File "/srv/eval/grader.py", line 41, in grade
    return json.loads(reply)["score"]
${error}`;
