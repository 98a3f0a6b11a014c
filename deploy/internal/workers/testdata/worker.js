import { connect } from "raftboard";

async function ask(job, path) {
  const text = await (await fetch(`${job.input}/${path}`, { signal: job.signal })).text();
  return text === "\ufffd" ? Number.NaN : text;
}

async function run(job) {
  let answers = "";
  for (const n of "123456") answers += await job.step(n, () => ask(job, n));
  return ask(job, `result?${answers}`);
}

const board = await connect();
await board.work(process.argv[2], run, { ttlMs: process.argv[3] * 1000 });
