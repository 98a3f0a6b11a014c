// The TypeScript client of the benchmark of jobs. It must also run on release 0.5.0.
import { connect } from "raftboard";
import { answer, concurrency, countJob, takeTurns } from "./turns.mjs";

const board = await connect();

async function readResults(pattern) {
  const results = {};
  for await (const { key, result } of board.results(pattern)) results[key] = result;
  return results;
}

board.work("claims/**", (job) => answer(job.input, job.step).finally(countJob), { concurrency });
await takeTurns((items) => board.postAll(items), readResults);
