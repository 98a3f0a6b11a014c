// BullMQ's client in the benchmark of jobs. Like raftboard, it keeps finished jobs with their results.
import { Queue, Worker } from "bullmq";
import { answer, concurrency, countJob, takeTurns } from "../turns.mjs";

const BULK = 128;
const connection = { host: "127.0.0.1", port: Number(process.env.REDIS_PORT) };
const queue = new Queue("claims", { connection });

function run(job) {
  return answer(job.data, async (name, compute) => {
    if (!(name in job.data)) await job.updateData({ ...job.data, [name]: compute() });
    return job.data[name];
  });
}

async function post(items) {
  const jobs = items.map(({ key, value }) => ({ name: "job", data: value, opts: { jobId: key } }));
  while (jobs.length) await queue.addBulk(jobs.splice(0, BULK));
}

async function readResults(_pattern, items) {
  const jobs = await Promise.all(items.map(({ key }) => queue.getJob(key)));
  return Object.fromEntries(jobs.map((job) => [job.id, job.returnvalue]));
}

new Worker("claims", run, { connection, concurrency }).on("completed", countJob);
await takeTurns(post, readResults);
