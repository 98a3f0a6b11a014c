// The buttons that write, each under two disturbances: somebody else acts while its dialog is open, and its answer is lost.
// What changed is read from the board's events, and must be what the dialog said.
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { Page } from "playwright-core";
import { newBoard } from "./boards.ts";
import { devNode } from "./dev-node.ts";
import { api, createToken, eventually, kill, nodes, start, untilHealthy } from "./harness.ts";
import { suspend } from "./parents.ts";
import { button, confirm, fill, loseAnswer, open, see } from "./user.ts";

type Board = Awaited<ReturnType<typeof newBoard>>;
/** What the page says afterwards, and the events that the user has caused, each as its kind and the end of its key. */
type Outcome = [says: string | RegExp, ...events: string[]];
type Case = {
  name: string;
  given: (board: Board) => Promise<unknown>;
  screen: string;
  press: string;
  type?: Record<string, string>;
  tick?: string;
  /** The items that the dialog names. */
  lists?: string[];
  alone: Outcome;
  meanwhile: (board: Board) => Promise<unknown>;
  disturbed: Outcome;
  /** After a refusal, the user confirms what the dialog shows then. */
  confirmedAgain?: Outcome;
};

const REFUSED = "Nothing was changed";
const inTurn = async (...steps: (() => Promise<unknown>)[]) => {
  for (const step of steps) await step();
};
const item = (name: string) => ({ key: `claims/${name}`, value: 1 });
const edit = (name: string, changes: object) => (b: Board) => b.call("items/edit", { key: `claims/${name}`, ...changes });
const park = (b: Board, name: string) => b.finish(name, "scout", "fail", { reason: "out of paper", park: true });
const pause = (b: Board, name: string) => b.finish(name, "scout", "fail", { reason: "out of paper", retry_after_ms: 3_600_000 });
const complete = (b: Board, name: string) => b.finish(name, "scout", "complete", { result: 1 });
const ask = (b: Board) => b.call("inbox", { to: ["human"], text: "Which licence?" }, "scout");
const answerFirst = (b: Board) => b.call("inbox", { reply_to: 1, text: "Apache.", person: true }, "bob");
const write = (b: Board) => b.call("inbox", { to: ["alice"], text: "Done." }, "scout");
/** Unlike a question, an item for a person can be edited. */
const task = (b: Board) => suspend(b.call, "claims/job", [{ key: "claims/ok", value: "Pay 10?", for: "alice" }], { name: "ok" });
const family = (b: Board, name: string) => suspend(b.call, `claims/${name}`, [item(`${name}-1`), item(`${name}-2`)], { name: "parts" });
const postChild = async (b: Board, parent: string, child: string) =>
  b.call(`items?lease=${(await b.claim(parent, "scout")).lease}`, { items: [item(child)], child: true }, "scout");

/** The sum has been made from the part. */
async function doneSum(b: Board, sum = "sum") {
  await b.post([sum], { needs: ["claims/part"] });
  await complete(b, sum);
}
const donePart = (b: Board) =>
  inTurn(
    () => b.post(["part"]),
    () => complete(b, "part"),
  );
const outdatedSums = (b: Board) =>
  inTurn(
    () => donePart(b),
    ...["sum", "sum2"].map((sum) => () => doneSum(b, sum)),
    () => b.call("items/retry", { key: "claims/part", status: "done" }),
    () => complete(b, "part"),
  );

const CASES: Case[] = [
  {
    name: "Post",
    given: (b) => b.post(["a"]),
    screen: "items",
    press: "Post an item",
    type: { key: "claims/new", value: "mine" },
    alone: ["Posted claims/new.", "post new"],
    meanwhile: (b) => b.post(["new"]),
    disturbed: [/exists|already/],
  },
  {
    name: "Post with a generated key",
    given: (b) => b.post(["a"]),
    screen: "items",
    press: "Post an item",
    type: { key: "claims/", value: "mine" },
    alone: ["Posted claims/", "post N"],
    meanwhile: (b) => b.call("items", { to: "claims", value: "mine" }),
    disturbed: ["Posted claims/", "post N"],
  },
  {
    name: "Edit",
    given: (b) => b.post(["a"], { value: "first" }),
    screen: "items",
    press: "Edit claims/a",
    type: { value: "mine" },
    alone: ["Edited claims/a.", "edit a", "set a"],
    meanwhile: edit("a", { value: "theirs", priority: 1 }),
    disturbed: ["theirs"],
    confirmedAgain: ["Edited claims/a.", "edit a", "set a"],
  },
  {
    name: "Edit all",
    given: (b) => b.post(["a", "b"]),
    screen: "items?status=ready",
    press: "Edit all ready",
    type: { for: "erin" },
    lists: ["a", "b"],
    alone: ["Edited 2 ready items.", "edit a", "edit b"],
    meanwhile: (b) => Promise.all([edit("a", { for: "bob" })(b), b.post(["c"])]),
    disturbed: ["Edited 1 of 2 items.", "edit b"],
    confirmedAgain: ["Edited 3 ready items.", "edit a", "edit b", "edit b", "edit c"],
  },
  {
    name: "Cancel",
    given: (b) => b.post(["a"]),
    screen: "items",
    press: "Cancel claims/a",
    type: { reason: "not needed" },
    alone: ["Cancelled claims/a.", "cancel a"],
    meanwhile: (b) => b.claim("a", "scout"),
    disturbed: [REFUSED],
    confirmedAgain: ["Cancelled claims/a, which ended 1 lease.", "cancel a"],
  },
  {
    name: "Cancel all with dependents",
    given: (b) =>
      inTurn(
        () => b.post(["a", "b"]),
        () => b.post(["c"], { needs: ["claims/a"] }),
      ),
    screen: "items?status=ready",
    press: "Cancel all ready",
    tick: "Also cancel dependents (1 item)",
    lists: ["a", "b", "c"],
    alone: ["Cancelled 2 ready items and 1 dependent.", "cancel a", "cancel b", "cancel c"],
    meanwhile: (b) => Promise.all([b.claim("b", "scout"), b.post(["d"]), b.post(["e"], { needs: ["claims/a"] })]),
    disturbed: ["Cancelled 1 of 2 items and 1 dependent.", "cancel a", "cancel c"],
  },
  {
    name: "Cancel all, even if they start",
    given: (b) => b.post(["a", "b"]),
    screen: "items?status=ready",
    press: "Cancel all ready",
    tick: "Even those that start",
    alone: ["Cancelled 2 ready items.", "cancel a", "cancel b"],
    meanwhile: (b) => Promise.all([b.claim("b", "scout"), b.post(["c"])]),
    disturbed: ["which ended 1 lease.", "cancel a", "cancel b"],
  },
  {
    name: "Retry of a cancelled run",
    given: (b) =>
      inTurn(
        () => family(b, "job"),
        () => b.call("items/cancel", { key: "claims/job", children: true }),
      ),
    screen: "items",
    press: "Retry claims/job",
    lists: ["job-1", "job-2"],
    alone: ["Retried claims/job and 2 descendants.", "unpark job", "unpark job-1", "unpark job-2"],
    meanwhile: (b) => b.call("items/edit", { key: "claims/job-1", value: 2 }),
    disturbed: ["Retried 2 of 3 items.", "unpark job", "unpark job-2"],
  },
  {
    name: "Cancel with dependents",
    given: (b) =>
      inTurn(
        () => b.post(["a"]),
        () => b.post(["b"], { needs: ["claims/a"] }),
      ),
    screen: "items",
    press: "Cancel claims/a",
    tick: "Also cancel dependents (1 item)",
    alone: ["Cancelled claims/a and 1 dependent.", "cancel a", "cancel b"],
    meanwhile: (b) => complete(b, "a"),
    disturbed: ["There is nothing to cancel"],
  },
  {
    name: "Cancel all with descendants",
    given: (b) =>
      inTurn(
        () => family(b, "old"),
        () => b.call("items/cancel", { key: "claims/old" }),
        () => family(b, "job"),
      ),
    screen: "items?text=nightly",
    press: "Cancel all",
    tick: "Also cancel descendants (2 items)",
    lists: ["job", "job-1", "job-2"],
    alone: ["Cancelled 1 item and 2 descendants.", "cancel job", "cancel job-1", "cancel job-2"],
    meanwhile: (b) => postChild(b, "job-1", "late"),
    disturbed: ["Cancelled 1 item and 1 descendant.", "cancel job", "cancel job-2"],
  },
  {
    name: "Cancel children",
    given: (b) =>
      inTurn(
        () => family(b, "job"),
        () => b.call("items/cancel", { key: "claims/job" }),
      ),
    screen: "item?key=claims/job",
    press: "Cancel children",
    lists: ["job-1", "job-2"],
    alone: ["Cancelled 2 descendants.", "cancel job-1", "cancel job-2"],
    meanwhile: (b) => postChild(b, "job-1", "late"),
    disturbed: ["2 unfinished descendants are left", "cancel job-2"],
    confirmedAgain: ["Cancelled 2 descendants.", "cancel job-1", "cancel job-2", "cancel late"],
  },
  {
    name: "Cancel children of a growing tree",
    given: (b) =>
      inTurn(
        () => family(b, "job"),
        () => b.call("items/cancel", { key: "claims/job" }),
      ),
    screen: "item?key=claims/job",
    press: "Cancel children",
    tick: "with all that they post until then",
    alone: ["Cancelled 2 descendants.", "cancel job-1", "cancel job-2"],
    meanwhile: (b) => postChild(b, "job-1", "late"),
    disturbed: ["Cancelled 3 descendants.", "cancel job-1", "cancel job-2", "cancel late"],
  },
  {
    name: "Retry",
    given: (b) =>
      inTurn(
        () => b.post(["a"]),
        () => park(b, "a"),
      ),
    screen: "items",
    press: "Retry claims/a",
    type: { note: "paper is in" },
    alone: ["Retried claims/a.", "unpark a"],
    meanwhile: (b) =>
      inTurn(
        () => b.call("items/retry", { key: "claims/a", status: "parked" }),
        () => park(b, "a"),
      ),
    disturbed: [REFUSED],
    confirmedAgain: ["Retried claims/a.", "unpark a"],
  },
  {
    name: "Retry of a result",
    given: (b) =>
      inTurn(
        () => donePart(b),
        () => doneSum(b),
      ),
    screen: "items",
    press: "Retry claims/part",
    tick: "Also redo the dependents (1 item)",
    alone: ["Retried claims/part and 1 dependent.", "reopen part", "reopen sum"],
    meanwhile: (b) => doneSum(b, "sum2"),
    disturbed: ["would also affect claims/sum2"],
    confirmedAgain: ["Retried claims/part and 2 dependents.", "reopen part", "reopen sum", "reopen sum2"],
  },
  {
    name: "Retry all with a sleeping job",
    given: (b) =>
      inTurn(
        () => b.post(["a"]),
        () => pause(b, "a"),
        () => suspend(b.call, "claims/nap", [], { name: "nap", sleep_ms: 3e6 }),
      ),
    screen: "items?status=delayed",
    press: "Retry all delayed",
    tick: "Also wake 1 sleeping job",
    lists: ["a", "nap"],
    alone: ["Retried 2 delayed items.", "unpark a", "unpark nap"],
    meanwhile: (b) =>
      inTurn(
        () => b.post(["b"]),
        () => pause(b, "b"),
      ),
    disturbed: ["Retried 2 delayed items.", "unpark a", "unpark nap"],
  },
  {
    name: "Retry all that are retrying",
    given: (b) =>
      inTurn(
        () => b.post(["a", "b"]),
        () => pause(b, "a"),
        () => pause(b, "b"),
        () => b.post(["later"], { delay_ms: 3e6 }),
      ),
    screen: "items?status=retrying",
    press: "Retry all retrying",
    lists: ["a", "b"],
    alone: ["Retried 2 retrying items.", "unpark a", "unpark b"],
    meanwhile: (b) => b.call("items/cancel", { key: "claims/a" }),
    disturbed: ["Retried 1 of 2 items.", "unpark b"],
  },
  {
    name: "Redo",
    given: outdatedSums,
    screen: "items",
    press: "Redo claims/sum",
    alone: ["Sent back claims/sum.", "reopen sum"],
    meanwhile: (b) => b.call("items/accept", { key: "claims/sum" }),
    disturbed: ["There is nothing to redo"],
  },
  {
    name: "Redo all",
    given: outdatedSums,
    screen: "items?status=outdated",
    press: "Redo all outdated",
    lists: ["sum", "sum2"],
    alone: ["Sent back 2 outdated items.", "reopen sum", "reopen sum2"],
    meanwhile: (b) => b.call("items/accept", { key: "claims/sum" }),
    disturbed: ["Sent back 1 of 2 items.", "reopen sum2"],
  },
  {
    name: "Accept",
    given: outdatedSums,
    screen: "items",
    press: "Accept claims/sum",
    alone: ["Accepted claims/sum.", "edit sum"],
    // The result is outdated again, but it is another one.
    meanwhile: (b) =>
      inTurn(
        () => b.call("items/retry", { key: "claims/sum", outdated: true }),
        () => complete(b, "sum"),
        () => b.call("items/retry", { key: "claims/part", status: "done" }),
      ),
    disturbed: [REFUSED],
  },
  {
    name: "Release",
    given: (b) => b.claim("without-value", "scout"),
    screen: "item?key=claims/without-value",
    press: "Release claims/without-value",
    alone: ["Released claims/without-value.", "force_release without-value"],
    meanwhile: (b) =>
      inTurn(
        () => b.call("items/release", { key: "claims/without-value" }),
        () => b.claim("without-value", "successor"),
      ),
    disturbed: [REFUSED],
  },
  {
    name: "Release all",
    given: (b) =>
      inTurn(
        () => b.post(["a", "b", "c"]),
        () => b.claim("a", "scout"),
        () => b.claim("b", "scout"),
      ),
    screen: "items?status=held",
    press: "Release all held",
    lists: ["a", "b"],
    alone: ["Released 2 held items.", "force_release a", "force_release b"],
    meanwhile: (b) =>
      inTurn(
        () => b.call("items/release", { key: "claims/a" }),
        () => b.claim("c", "scout"),
      ),
    disturbed: ["Released 1 of 2 items.", "force_release b"],
  },
  ...["Yes", "No"].map(
    (word): Case => ({
      name: word,
      given: task,
      screen: "now",
      press: `${word} to claims/ok`,
      alone: ["Answered claims/ok as alice.", "claim ok", "complete ok", "set ok"],
      meanwhile: edit("ok", { value: "Pay 99999?" }),
      disturbed: ["the question has changed"],
    }),
  ),
  {
    name: "Answer in words",
    given: task,
    screen: "now",
    press: "Answer in words to claims/ok",
    type: { answer: "Only half." },
    alone: ["Answered claims/ok as alice.", "claim ok", "complete ok", "set ok"],
    meanwhile: edit("ok", { value: "Pay 99999?" }),
    disturbed: [REFUSED],
    confirmedAgain: ["Answered claims/ok as alice.", "claim ok", "complete ok", "set ok"],
  },
  {
    name: "Send a message",
    given: write,
    screen: "inbox",
    press: "Send a message",
    type: { to: "scout", text: "Go on." },
    alone: ["Sent the message to scout.", "message"],
    meanwhile: write,
    disturbed: ["Sent the message to scout.", "message"],
  },
  {
    name: "Reply",
    given: write,
    screen: "inbox",
    press: "Reply to #1",
    type: { text: "Thanks." },
    alone: ["Replied to scout.", "message"],
    meanwhile: answerFirst,
    disturbed: ["Replied to scout.", "message"],
  },
  {
    name: "Dismiss",
    given: ask,
    screen: "questions",
    press: "Dismiss #1",
    alone: ["Dismissed question #1.", "message"],
    meanwhile: answerFirst,
    disturbed: ["is no open question"],
  },
  {
    name: "Invalidate",
    given: (b) => b.call("append/facts/a", { pool: 20 }),
    screen: "board?ref=facts/a@1",
    press: "Invalidate facts/a@1",
    type: { reason: "from staging" },
    alone: ["Invalidated facts/a@1.", "invalidate a"],
    meanwhile: (b) => b.call("invalidate", { ref: "facts/a@1", reason: "too old" }),
    disturbed: ["already"],
  },
  {
    name: "Force unlock",
    given: (b) => b.call("locks", { paths: ["src"], ttl_ms: 1_800_000 }, "scout"),
    screen: "locks",
    press: "Force unlock src",
    alone: ["Ended the lock of scout.", "unlock"],
    meanwhile: (b) =>
      inTurn(
        () => b.call("locks/release", { paths: ["src"] }, "scout"),
        () => b.call("locks", { paths: ["src"], ttl_ms: 1_800_000 }, "successor"),
      ),
    disturbed: ["had already ended"],
  },
];

/** The events of the user whom the tests sign in. Refusals and the loops of the node change nothing. */
async function changesOfUser({ call }: Board) {
  const { events } = await call("events?limit=1000");
  return (events as { kind: string; key?: string; author: string }[])
    .filter(({ kind, author }) => author === "alice" && !/^(loop_|refused|conflict)/.test(kind))
    .map(({ kind, key = "" }) => (key.includes("/") ? `${kind} ${key.split("/").at(-1)?.replace(/^\d.*/, "N")}` : kind))
    .sort();
}

async function expectOutcome(page: Page, board: Board, [says, ...events]: Outcome) {
  await page.click("dialog .primary:not([aria-disabled=true])");
  await see(page.locator("dialog, .toast"), says);
  assert.deepEqual(await changesOfUser(board), events);
}

let boards = 0;

async function openDialog(t: TestContext, { given, screen, press, type, tick, lists }: Case) {
  const name = `disturbed-${++boards}`;
  const board = await newBoard(name);
  t.after(() => api(`boards/${name}`, undefined, "planner", "DELETE"));
  await given(board);
  const page = await open(t, `${name}/${screen}`);
  await fill(page, press, type);
  if (tick) await page.getByLabel(tick).check();
  const keys = lists?.map((name) => `claims/${name}`);
  if (keys) assert.deepEqual(await page.locator("dialog .keys .key").allInnerTexts(), keys);
  return { page, board };
}

const credentialsOf = async (principal: string) =>
  (await api("tokens")).credentials.filter((c: { principal: string }) => c.principal === principal);
const leader = async (): Promise<string> => (await api("cluster")).leader.name;

export function disturbanceTests() {
  for (const each of CASES) {
    test(`lost answer: ${each.name}`, async (t) => {
      const { page, board } = await openDialog(t, each);
      await loseAnswer(page);
      await expectOutcome(page, board, each.alone);
    });

    test(`second person: ${each.name}`, async (t) => {
      const { page, board } = await openDialog(t, each);
      await each.meanwhile(board);
      await expectOutcome(page, board, each.disturbed);
      if (!each.confirmedAgain) return;
      for (const [name, text] of Object.entries(each.type ?? {})) assert.equal(await page.inputValue(`dialog [name=${name}]`), text);
      await expectOutcome(page, board, each.confirmedAgain);
    });
  }

  test("second person: an edit that is confirmed again keeps the colleague's other fields", async (t) => {
    const { page, board } = await openDialog(t, CASES.find(({ name }) => name === "Edit") as Case);
    await page.getByLabel("Priority").selectOption("2");
    for (const text of ["ann", ""]) await page.fill("[name=for]", text);
    await edit("a", { priority: 7, for: "bob" })(board);
    await confirm(page, REFUSED);
    await confirm(page, "Edited claims/a.");
    assert.partialDeepStrictEqual(await board.call("keys/claims/a"), { value: "mine", lease: { priority: 2, for: "bob" } });
  });

  test("second person: a double click does not confirm what the dialog shows after its refusal", async (t) => {
    const { page, board } = await openDialog(t, CASES.find(({ name }) => name === "Cancel") as Case);
    await board.claim("a", "scout");
    await confirm(page, REFUSED);
    await page.locator("dialog .primary:not([aria-disabled=true])").hover();
    await page.mouse.down({ clickCount: 2 });
    await page.mouse.up({ clickCount: 2 });
    await see(page.getByRole("dialog"), REFUSED); // a confirmation would have cleared it
    assert.equal(await board.status("a"), "held");
  });

  test("a retry of a result names the children that it withdraws", async (t) => {
    const board = await newBoard("afresh");
    await board.post(["job"]);
    const { lease } = await board.claim("job", "scout");
    await board.call(`items?lease=${lease}`, { items: [item("part")], child: true }, "scout");
    await board.call(`claims/${lease}/complete`, { result: 1 }, "scout");
    const page = await open(t, "afresh/items");
    await fill(page, "Retry claims/job");
    await see(page.locator("dialog .keys"), "claims/part");
    await confirm(page, "Retried claims/job, and withdrew 1 item.");
    await eventually(async () => assert.equal(await board.status("part"), "cancelled"));
  });

  test("second person: at a held level 6, an edit is noticed, and a list may shrink but not grow", async (t) => {
    const { url, call } = await devNode(t, "--max-feature-level", "6");
    await call("items", { items: ["a", "b", "c"].map(item) });
    const page = await open(t, `${url}/ui/#/default/items`, "");
    await fill(page, "Edit claims/a", { value: "2" });
    await call("items/edit", { key: "claims/a", value: "theirs" });
    await page.click("dialog .primary");
    await see(page, "somebody has edited claims/a");
    await confirm(page, "Edited claims/a.");
    await fill(page, "Cancel all");
    await call("items", item("d"));
    await page.click("dialog .primary");
    await see(page, "Cancel 4 items?");
    await call("items/cancel", { key: "claims/b" });
    await confirm(page, "Cancelled 3 of 4 items.");
  });

  test("a queue's name as a pattern leads to its items", async (t) => {
    const board = await newBoard("bare-name");
    await board.post(["run/a"]);
    await park(board, "run/a");
    const page = await open(t, "bare-name/failures?pattern=claims/run");
    await page.getByRole("link", { name: "Look at claims/run/**" }).click();
    await see(page, "out of paper");
  });

  test("a day's budget that is spent needs a person", async (t) => {
    const board = await newBoard("spent-day");
    await board.post(["a", "b"]);
    await board.call("queues", { pattern: "claims/*", budget: "usd=2/d" });
    await board.finish("a", "scout", "complete", { result: 1, report: { counts: { usd: 3 } } });
    await see((await open(t, "spent-day/now")).locator(".needs"), "spent 3 of usd=2/d");
  });

  test("a list of failures retries its parked and its pausing items", async (t) => {
    const board = await newBoard("failed");
    await board.post(["a", "b", "c"]);
    await Promise.all([park(board, "a"), pause(board, "b")]);
    const page = await open(t, `failed/items?failure=${(await board.call("failures")).groups[0].id}`);
    await fill(page, "Retry all");
    await expectOutcome(page, board, ["Retried 2 items.", "unpark a", "unpark b"]);
  });

  test("lost answer and second person: a reply box sends once, however often it is pressed", async (t) => {
    const board = await newBoard("reply-once");
    await ask(board);
    const page = await open(t, "reply-once/questions");
    await page.getByRole("textbox").fill("MIT.");
    await loseAnswer(page, () => answerFirst(board));
    await page.keyboard.press("Control+Enter");
    await see(page, "has not confirmed this yet");
    await page.keyboard.press("Control+Enter");
    await see(page, "Replied to scout.");
    assert.deepEqual(await changesOfUser(board), ["message"]);
  });

  test("lost answer and second person: only the messages that were shown are marked as read", async (t) => {
    const board = await newBoard("mark-once");
    await write(board);
    const page = await open(t, "mark-once/inbox");
    await loseAnswer(page, () => write(board));
    await button(page, "Mark these as read").click();
    await see(page, "Marked 1 message as read.");
    assert.partialDeepStrictEqual(await board.call("inbox?name=alice"), { read_through: 1, messages: [{ message: 2 }] });
  });

  test("lost answer: closing the dialog ends the repeats, and says that the action may have happened", async (t) => {
    const { page } = await openDialog(t, CASES.find(({ name }) => name === "Cancel") as Case);
    await page.route("**/items/cancel", (route) => route.abort());
    await page.click("dialog .primary");
    await see(page, "has not confirmed this yet");
    await button(page, "Close").click();
    await see(page, "was not confirmed, but may have happened");
  });

  for (const [screen, press, name] of [
    ["access", "Invite a person or worker", "invited"],
    ["connect", "Create a token", "tokened"],
  ]) {
    test(`lost answer and second person: ${press}`, async (t) => {
      const page = await open(t, `research/${screen}`);
      await fill(page, press, { name });
      if (screen === "access") await page.getByLabel("observer").check();
      await createToken(name, "--role worker");
      await loseAnswer(page);
      await confirm(page, "the answer with its secret was lost");
      assert.equal((await credentialsOf(name)).length, 2);
      await confirm(page, /only once/);
      assert.equal((await credentialsOf(name)).length, 3);
    });
  }

  test("lost answer and second person: Revoke", async (t) => {
    const id = (await createToken("leaver", "--role worker")).split("_")[1];
    const page = await open(t, "research/access?text=leaver");
    await fill(page, `Revoke ${id} of leaver`);
    await createToken("leaver", "--role worker");
    await loseAnswer(page);
    await confirm(page, `Revoked the token ${id}`);
    const revoked = (await credentialsOf("leaver")).filter((c: { state: string }) => c.state === "revoked");
    assert.partialDeepStrictEqual([revoked.length, revoked], [1, [{ id }]]);
  });

  test("lost answer and second person: Step down", async (t) => {
    await untilHealthy();
    const page = await open(t, "research/cluster");
    const stepDown = async () => {
      await fill(page, `Step down ${await leader()}`);
      return page.locator("dialog option").allInnerTexts();
    };
    const [, other] = await stepDown();
    await api("cluster/step-down", { to: other });
    await confirm(page, `${other} leads now`);
    assert.equal(await leader(), other);
    await button(page, "Close").click();
    const [chosen] = await stepDown();
    await loseAnswer(page);
    await confirm(page, `Handed the lead to ${chosen}.`);
    assert.equal(await leader(), chosen);
  });

  test("a dialog outlasts a failover, and acts once", async (t) => {
    await untilHealthy();
    await api("cluster/step-down", { to: "n2" }); // the page's own node is n1
    const each = CASES.find(({ name }) => name === "Cancel all with dependents") as Case;
    const { page, board } = await openDialog(t, each);
    await eventually(async () => assert.equal(await leader(), "n2"));
    // Without a majority, the action stays in doubt until one of the two is back.
    await Promise.all(nodes.slice(1).map(kill));
    await page.click("dialog .primary");
    await see(page, "has not confirmed this yet");
    start(nodes[2]);
    t.after(() => inTurn(async () => start(nodes[1]), untilHealthy));
    const [says, ...events] = each.alone;
    await see(page, says);
    assert.deepEqual(await changesOfUser(board), events);
  });
}
