// What becomes of the item if a program of `raftboard work` dies of an error.
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { execute, freshBoard, raftboard, startNode, stateOf } from "./nodes.js";

const node = await startNode();
const THROW = 'throw new Permanent("bad page")';
const program = (code: string) => ["node", "--input-type=module", "-e", `import { connect, Permanent } from "raftboard"; ${code}`];

/** Runs the code as the job of one item with two attempts, and returns that item. */
async function runJob(code: string, wrapper: string[] = []) {
  const { board, options } = await freshBoard(node);
  await board.post("claims/a", 1);
  const flags = [`--endpoints=${node.grpc}`, `--board=${options.board}`, "--until-empty", "--max-attempts=2"];
  const command = ["work", "claims/a", ...flags, "--", ...wrapper, ...program(code)];
  await execute(process.env.TEST_BINARY as string, command).catch((error) => error);
  return stateOf(board, "claims/a");
}

const PARKING = {
  "without a client": THROW,
  "with a client": `await (await connect()).get("claims/a"); ${THROW}`,
  "in a promise that nothing awaits": `(async () => { ${THROW} })()`,
};

describe("an uncaught error under raftboard work", { concurrency: true }, () => {
  for (const [how, code] of Object.entries(PARKING)) {
    test(`parks the item at once if it is Permanent, ${how}`, async () => {
      const item = await runJob(code);
      assert.deepEqual([item.status, item.attempts], ["parked", 1]);
      assert.match(item.reason, /Permanent: bad page/);
    });
  }

  test("uses all attempts if it is another error", async () => {
    assert.equal((await runJob('throw new Error("try again")')).attempts, 2);
  });

  test("is left to the program's own handler", async () => {
    assert.equal((await runJob(`process.on("uncaughtException", () => console.log(1)); ${THROW}`)).status, "done");
  });

  test("does not park the item if the job recovers", async () => {
    assert.equal((await runJob(THROW, ["sh", "-c", '"$@" || echo 7', "sh"])).status, "done");
  });

  test("does not park a key that only serves as a lock", async () => {
    const { options } = await freshBoard(node);
    const run = ["run", "--claim=claims/lock", `--endpoints=${node.grpc}`, `--board=${options.board}`, "--"];
    await assert.rejects(raftboard(...run, ...program(THROW)), /bad page/);
    await raftboard(...run, "true");
  });

  test("parks the item even if the program has no URL", async () => {
    assert.equal((await runJob(`delete process.env.RAFTBOARD_URL; ${THROW}`)).attempts, 1);
  });
});
