// The scheduled job of nightly.test.ts, with the TypeScript library. Each step prints a line, so that the test can count them.
import { setTimeout } from "node:timers/promises";
import { connect, Permanent } from "raftboard";

const board = await connect();

const step = (job, name, value) =>
  job.step(name, () => {
    console.log("step", name);
    return value;
  });

async function part(job) {
  if (job.input === 13) throw new Permanent("part 13 is bad");
  const square = await step(job, `square-${job.input}`, job.input ** 2);
  if (String(job.input) === process.env.HANG_AT) {
    console.log("hanging");
    await setTimeout(3_600_000);
  }
  return square;
}

async function night(job) {
  const numbers = await step(job, "plan", [...Array(50).keys()]);
  const children = await Promise.all(numbers.map((n) => job.board.postTo("claims/night/part", n, { child: true })));
  const parts = await job.waitFor("parts", children, { partial: true });
  const text = await step(job, "draft", `Publish ${Object.keys(parts).length} parts? ${parts.failed.length} failed.`);
  const question = await job.board.postTo("claims/night/approval", text, { ask: "ann" });
  const answers = await job.waitFor("approval", question);
  await step(job, "publish", answers[question]);
  await job.sleep("cool-off", 30_000);
  const failed = parts.failed.map((row) => row.input);
  return step(job, "report", { squares: Object.values(parts), failed, approved: answers[question], by: answers.rows[0].by });
}

// Without ttlMs, one of the first children would get a lease of five minutes, which a killed worker leaves behind.
const options = { concurrency: 1, ttlMs: 20_000 };
await board.work("claims/night/**", (job) => (job.key.includes("/part/") ? part(job) : night(job)), options);
