import { execFileSync } from "node:child_process";
import { get } from "node:http";
import { text as readText } from "node:stream/consumers";
import { connect } from "raftboard";

class Answer {
  constructor(text) {
    this.parts = text.split("-");
  }

  get text() {
    return this.parts.join("-");
  }
}

// fetch fails under Wine 8.
async function ask(job, url) {
  const answer = await new Promise((resolve, reject) => get(url, { agent: false, signal: job.signal }, resolve).on("error", reject));
  const text = await readText(answer);
  return text === "\ufffd" ? Number.NaN : text;
}

function askBlocking(url) {
  const program = "http.get(process.argv[1], { agent: false }, (answer) => answer.pipe(process.stdout))";
  return execFileSync(process.execPath, ["-e", program, url], { encoding: "utf8" });
}

async function step(job, style, name, url) {
  if (style === "objects") return (await job.step(name, async () => new Answer(await ask(job, url)))).text;
  if (style === "blocking") return job.step(name, askBlocking, url);
  return job.step(style === "one-name" ? "ask" : name, ask, job, url);
}

function accept(answer) {
  if (answer === "refused") throw new Error("the provider has refused the call");
  return answer;
}

async function payInSteps(job, url) {
  for (const n of "123") {
    await job.step(n, async () => {
      const answer = await ask(job, `${url}/${n}`);
      job.count("tokens", 100);
      return accept(answer);
    });
    await ask(job, `${url}/after-${n}`);
  }
  return "paid";
}

async function run(job) {
  const [style, url] = job.input.split(" ");
  if (style === "quick") return "quick";
  if (style === "one-call") return accept(await ask(job, `${url}/ask`));
  if (style === "paid") return payInSteps(job, url);
  let answers = "";
  try {
    for (const n of "123456") answers += await step(job, style, n, `${url}/${n}`);
  } catch (error) {
    if (style === "breaks-off" && job.signal.aborted) return "a part";
    throw error;
  }
  return ask(job, `${url}/result?${answers}`);
}

const { TTL, DRAIN_TIMEOUT, SLOTS, MAX_ATTEMPTS, RETRY_FOR } = process.env;
const options = {};
if (TTL) options.ttlMs = TTL * 1000;
if (DRAIN_TIMEOUT) options.drainTimeoutMs = DRAIN_TIMEOUT * 1000;
if (SLOTS) options.concurrency = Number(SLOTS);
if (MAX_ATTEMPTS) options.maxAttempts = Number(MAX_ATTEMPTS);
if (RETRY_FOR) options.retryForMs = RETRY_FOR * 1000;
const board = await connect();
await board.work(process.argv[2], run, options);
