// Users guess method names from ioredis, BullMQ, etcd3 and our Python package. Board gets a hidden method for each such name,
// which throws an error that shows the right call.

import { exampleWorker } from "./hints.js";
import { withHidden } from "./listing.js";
import { SCHEDULE_EXAMPLE } from "./options.js";
import { ROUTE_WORDS } from "./route-words.js";
import { loopAdvice } from "./watch.js";

type Advice = (key: string, second: unknown) => string;

const write = (code: string) => `write \`${code}\``;
const lacks = (what: string, code: string) => `${what}, so ${write(code)}`;
const count =
  (sign: string): Advice =>
  (key, by) =>
    write(`await board.mutate("${key}", (n) => n ${sign} ${typeof by === "number" ? by : 1}, { default: 0 })`);
const items = (queue: string) => (queue.includes("*") ? queue : `${queue}/*`);

/** Each key lists guessed names, with spaces between them. Its function gets the first two arguments of the guessed call. */
const ADVICE: Record<string, Advice> = {
  "incr incrby incrBy increment": count("+"),
  "decr decrby decrBy decrement": count("-"),
  "put upsert getset": (key) => write(`await board.mutate("${key}", () => value, { default: null })`),
  "update hset hSet": (key) => write(`await board.mutate("${key}", (old) => ({ ...old, ...changes }), { default: {} })`),
  "setnx setNX create": (key) => write(`await board.set("${key}", value)`),
  "setex setEx expire ttl": (key) =>
    lacks("keys do not expire", `await board.mutate("${key}", () => ({ value, expires: Date.now() + 60_000 }), { default: null })`),
  "read hget hGet hgetall hGetAll": (key) => write(`(await board.get("${key}"))?.value`),
  "exists has": (key) => write(`(await board.get("${key}")) !== undefined`),
  "del unlink remove": (key) =>
    write(
      key.includes("*")
        ? `await board.deleteAll("${key}")`
        : `await board.delete("${key}", { ifVersion: (await board.get("${key}"))?.version })`,
    ),
  "entries dump scan getAll lrange lRange": (key) => write(`await board.list("${key}")`),
  "mget mGet": () => write("await Promise.all(keys.map((key) => board.get(key)))"),
  "add enqueue push lpush lPush rpush rPush queue": (queue) => write(`await board.postTo("${queue}", value)`),
  "addBulk postMany postBulk postBatch enqueueMany": (queue) =>
    write(`await Promise.all(values.map((value) => board.postTo("${queue}", value)))`),
  "process worker consume lpop rpop blpop brpop": (queue) => write(`await ${exampleWorker(items(queue))}`),
  "wait waitUntilFinished getResult": (key) => write(`await board.result("${key}")`),
  "publish xadd": (key) => write(`await board.append("${key}", value)`),
  "subscribe psubscribe": loopAdvice,
  on: () => `calls throw their errors, and ${loopAdvice("**")}`,
  "acquire unlock withLock elect election": (key) => write(`await board.lock("${key}", async () => { /* your work */ })`),
  "quit disconnect": () => write("await board.close()"),
  connect: () => "it connects by itself, so leave this call out",
  "schedule cron addSchedule createSchedule upsertJobScheduler trigger add_trigger": () => write(SCHEDULE_EXAMPLE),
  "schedules listSchedules listTriggers getJobSchedulers": () => write("await board.triggers()"),
  "unschedule removeSchedule deleteSchedule removeJobScheduler remove_trigger": (name) => write(`await board.removeTrigger("${name}")`),
  "pauseTrigger pause_schedule": (name) => write(`await board.pauseSchedule("${name}")`),
  "resumeTrigger resume_schedule": (name) => write(`await board.resumeSchedule("${name}")`),
  post_to: (queue) => write(`await board.postTo("${queue}", value)`),
  post_all: () => write("await board.postAll([{ key, value }])"),
  post_and_wait: (queue) => write(`await board.postAndWait("${queue}", value)`),
  add_namespace: (pattern, mode) => write(`await board.addNamespace("${pattern}", "${typeof mode === "string" ? mode : "shared"}")`),
  delete_all: (pattern) => write(`await board.deleteAll("${pattern}")`),
};

/** More advice, which follows the request that ROUTE_WORDS shows for these names. */
const SEQUELS: Record<string, string> = {
  send: '; the recipient reads it with board.request("GET", "inbox")',
  writeFile: '; board.request("GET", "files" + path) reads it',
  limit: "; for a rate, write rate: { count: 10, per_ms: 1000 } in place of max_running",
  claim:
    '; its answer has key, input and lease. End it with board.request("POST", "claims/" + answer.lease + "/complete", { body: { result } }), ' +
    'or with "/release" and no body. board.work(pattern, fn) does all of this, and renews the lease',
};

const EVERYDAY_CALLS =
  "get(key), set(key, value), mutate(key, fn), append(key, value), list(pattern), deleteAll(pattern), watch(pattern), search(text), " +
  "lock(name, fn), postTo(queue, value), postAndWait(queue, value), work(pattern, fn), results(pattern), postAll(items), " +
  'history(key), view(pattern), upload(paths) and download(key, directory); request(method, path) has the rest, such as "inbox", "who", "claims", "trace" and "invalidate"';

/** Promises, printers and test frameworks look for these on any object. */
const PROBED = /^([^a-z]|(to|is)[A-Z]|(then|inspect|href|length|name|nodeType|tagName|asymmetricMatch)$)/;

const snakeCase = (name: string) => name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);

export function refuseOtherWords(prototype: object): void {
  const add = (names: string, advice: Advice) => {
    for (const name of names.split(" ")) {
      const refuse = (first: unknown, second: unknown) => {
        throw new TypeError(`the board has no method ${name}: ${advice(typeof first === "string" ? first : "", second)}`);
      };
      withHidden(prototype, { [name]: refuse });
    }
  };
  for (const [names, advice] of Object.entries(ADVICE)) add(names, (key, second) => advice(key.replaceAll(":", "/") || "name", second));
  for (const [names, code] of Object.entries(ROUTE_WORDS))
    add(`${names} ${snakeCase(names)}`, (...given) => write(code(...given)) + (SEQUELS[names.split(" ")[0] ?? ""] ?? ""));
}

/** Warns when a program reads a member that no table knows. The member stays undefined, so that a check for a feature still works. */
export function warnOfUnknownWords(prototype: object, warn: (board: object, subject: string, message: string) => void): void {
  const get = (base: object, name: string | symbol, board: object) => {
    const isGuess = typeof name === "string" && !(name in base) && !PROBED.test(name);
    if (isGuess) warn(board, `member ${name}`, `the board has no member ${name}: its everyday calls are ${EVERYDAY_CALLS}`);
    return Reflect.get(base, name, board);
  };
  Object.setPrototypeOf(prototype, new Proxy({}, { get }));
}
