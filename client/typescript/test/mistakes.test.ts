import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { connect, type Job } from "raftboard";
import { freshBoard, startNode, startProgram, until } from "./nodes.js";

const node = await startNode();
const draining = { untilEmpty: true, handleSignals: false };

describe("a first program", { concurrency: true }, () => {
  test("is told for whose item its worker waits", async () => {
    const { board, options, warnings } = await freshBoard(node);
    await board.post("claims/a", 1);
    const bob = await connect({ ...options, as: "bob" });
    const { lease } = await bob.request("POST", "claims", { body: { next: "claims/*" } });
    const working = board.work("claims/*", () => 1, draining);
    await until(() => /waiting for claims\/a, which bob holds.*free in \d.*ttlMs/.test(warnings.join()));
    await bob.request("POST", `claims/${lease}/release`);
    assert.equal((await working).done, 1);
    assert.equal(warnings.filter((text) => text.includes("bob holds")).length, 1);
  });

  test("is told of the held item whose lease ends first", async () => {
    const { board, options, warnings } = await freshBoard(node);
    const bob = await connect({ ...options, as: "bob" });
    const leases = [];
    for (const [key, ttl_ms] of Object.entries({ "claims/a": 300_000, "claims/b": 200_000, "claims/c": 250_000 })) {
      await board.post(key, 1);
      leases.push((await bob.request("POST", "claims", { body: { key, ttl_ms } })).lease);
    }
    const working = board.work("claims/*", () => 1, draining);
    const warning = await until(() => warnings.find((text) => text.includes("bob holds")));
    for (const lease of leases) await bob.request("POST", `claims/${lease}/release`);
    await working;
    assert.match(warning, /waiting for claims\/b, which bob holds, and for 2 more/);
  });

  test("is told of a missing await, and ends only by its own errors", async (t) => {
    const { board, env } = await freshBoard(node);
    await board.post("claims/a", 1);
    const code = `const { setImmediate } = await import("node:timers/promises");
        const ended = [];
        const job = (j) => {
          const slow = () => j.signal.aborted || once(j.signal, "abort").then(() => 1);
          [1, 2].forEach(async (n) => { try { await j.step("s" + n, slow); } finally { ended.push(n); } });
          return [];
        };
        const ending = await board.work("claims/*", job, { untilEmpty: true, ttlMs: 3000 }).catch((error) => error);
        do await setImmediate(); while (ended.length < 2);
        console.log(ending.code ?? "done");
        Promise.reject(new Error("its own"));`;
    const { said, warned, exit } = startProgram(t, env, code);
    assert.match(await warned(), /step s1 was still running: await it/);
    assert.equal(await said(), "stuck");
    assert.deepEqual(await exit, [1, null]);
  });

  test("is parked if a step outlasts its job, however late the job returns", async () => {
    const { board } = await freshBoard(node);
    await board.post("claims/a", 1);
    const job = async ({ step, signal }: Job) => {
      const slow = () => until(() => signal.aborted);
      step("slow", slow).catch(() => {});
      return step("quick", () => 7);
    };
    const { details } = await board.work("claims/*", job, { ...draining, ttlMs: 3000 }).catch((error) => error);
    assert.match(details.parked[0].reason, /step slow was still running.*Promise.race or Promise.any the steps themselves/);
  });

  test("may leave behind a step that has lost a race, but not one of a Promise.all", async () => {
    const { board } = await freshBoard(node);
    for (const kind of ["race", "any", "all"]) await board.post(`claims/${kind}`, kind);
    const job = async ({ input, step, signal }: Job) => {
      const steps = [step("slow", () => until(() => signal.aborted)), step("quick", () => 7)];
      if (input === "race") return Promise.race(steps);
      if (input === "any") return Promise.any(steps);
      Promise.all(steps).catch(() => {});
      return steps[1];
    };
    const { details } = await board.work("claims/*", job, { ...draining, ttlMs: 3000 }).catch((error) => error);
    assert.equal(details.parked.length, 1);
    assert.deepEqual([await board.result("claims/race"), await board.result("claims/any")], [7, 7]);
  });

  test("may catch the failure of a Promise.all whose other steps still run", async () => {
    const { board } = await freshBoard(node);
    await board.post("claims/a", 1);
    const job = ({ step, signal }: Job) => {
      const steps = [step("slow", () => until(() => signal.aborted)), step("bad", () => Promise.reject(new Error("no")))];
      return Promise.all(steps).catch(() => "fallback");
    };
    await board.work("claims/*", job, { ...draining, ttlMs: 3000 });
    assert.equal(await board.result("claims/a"), "fallback");
  });

  test("gets hints in the spelling of TypeScript", async () => {
    const { board } = await freshBoard(node);
    await Promise.all([board.post("claims/a", 1), board.set("draft", 1)]);
    await assert.rejects(board.post("claims/a", 1), /acceptIdentical: true/);
    await assert.rejects(board.set("draft", 2), /board.mutate.*ifVersion: 1/);
    await assert.rejects(board.set("draft", 2, { ifVersion: "*" }), /board.mutate.*board.get/);
    await assert.rejects(board.set("facts/a", 2), /board.append/);
    await assert.rejects(board.request("DELETE", "locks"), /board.lock/);
  });

  test("can declare its keys with the calls that the errors name", async () => {
    const { board, command } = await freshBoard(node, "flat/*:mode=shared");
    const calls = {
      "status:mode=shared": () => board.set("status", 1),
      "counter:mode=shared": () => board.mutate("counter", () => 1, { default: 0 }),
      "flat/*/**:mode=shared": () => board.get("flat/a/b"),
      "diary/**:mode=append": () => board.append("diary/a", 1),
      "jobs/**:mode=leased": () => board.post("jobs/a", 1),
      "chores/**:mode=leased": () => board.work("chores/*", () => 1, draining),
    };
    for (const [setting, call] of Object.entries(calls)) {
      await assert.rejects(call, (error) => String(error).includes(`addNamespace("${setting.replace(":mode=", '", "')}")`));
    }
    await command("board", "settings", ...Object.keys(calls));
    for (const call of Object.values(calls)) await call();
  });

  test("is told of the nested items that its pattern leaves out", async () => {
    const { board, warnings } = await freshBoard(node);
    await board.post("claims/deep/a/1", 1);
    for (const pattern of ["claims/deep/*", "claims/deep", "claims/other/*"]) await board.work(pattern, () => 1, draining);
    assert.equal(warnings.filter((text) => /leaves out 1 \w+ item.*claims\/deep\/\*\*/.test(text)).length, 2);
  });
});
