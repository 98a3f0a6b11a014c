// The methods of ioredis, BullMQ, etcd3 and our Python package throw an error that shows the call to make here.

import { exampleWorker } from "./hints.js";
import { withHidden } from "./listing.js";
import { loopAdvice } from "./watch.js";

type Advice = (key: string, second: unknown) => string;

const write = (code: string) => `write \`${code}\``;
const lacks = (what: string, code: string) => `${what}, so ${write(code)}`;
const count =
  (sign: string): Advice =>
  (key, by) =>
    write(`await board.mutate("${key}", (n) => n ${sign} ${typeof by === "number" ? by : 1}, { default: 0 })`);
const items = (queue: string) => (queue.includes("*") ? queue : `${queue}/*`);

const ADVICE: Record<string, Advice> = {
  "incr incrby incrBy increment": count("+"),
  "decr decrby decrBy decrement": count("-"),
  "put upsert getset": (key) => write(`await board.mutate("${key}", () => value)`),
  "update hset hSet": (key) => write(`await board.mutate("${key}", (old) => ({ ...old, ...changes }))`),
  "setnx setNX create": (key) => write(`await board.set("${key}", value)`),
  "setex setEx expire ttl": (key) =>
    lacks("keys do not expire", `await board.mutate("${key}", () => ({ value, expires: Date.now() + 60_000 }))`),
  "read hget hGet hgetall hGetAll": (key) => write(`(await board.get("${key}"))?.value`),
  "exists has": (key) => write(`(await board.get("${key}")) !== undefined`),
  "del unlink remove": (key) =>
    write(
      key.includes("*")
        ? `await board.deleteAll("${key}")`
        : `await board.delete("${key}", { ifVersion: (await board.get("${key}"))?.version })`,
    ),
  "entries scan getAll lrange lRange": (key) => write(`await board.list("${key}")`),
  "mget mGet": () => write("await Promise.all(keys.map((key) => board.get(key)))"),
  "add enqueue push lpush lPush rpush rPush queue": (queue) => write(`await board.postTo("${queue}", value)`),
  addBulk: (queue) => write(`await Promise.all(values.map((value) => board.postTo("${queue}", value)))`),
  "process worker consume claim lpop rpop blpop brpop": (queue) => write(`await ${exampleWorker(items(queue))}`),
  "wait waitFor waitUntilFinished getResult": (key) => write(`await board.result("${key}")`),
  getJobCounts: () => write('(await board.request("GET", "queue", { query: { pattern: "**" } })).counts'),
  "publish xadd": (key) => write(`await board.append("${key}", value)`),
  "subscribe psubscribe": loopAdvice,
  on: () => `calls throw their errors, and ${loopAdvice("**")}`,
  "acquire unlock withLock elect election": (key) => write(`await board.lock("${key}", async () => { /* your work */ })`),
  "multi txn": () => write('await board.request("POST", "txn", { body: { ops: [{ set: { key, value } }] } })'),
  "quit disconnect": () => write("await board.close()"),
  connect: () => "it connects by itself, so leave this call out",
  post_to: () => "write board.postTo",
  post_all: () => "write board.postAll",
  post_and_wait: () => "write board.postAndWait",
  add_namespace: () => "write board.addNamespace",
  delete_all: () => "write board.deleteAll",
};

export function refuseOtherWords(prototype: object): void {
  for (const [names, advice] of Object.entries(ADVICE)) {
    for (const name of names.split(" ")) {
      const refuse = (first: unknown, second: unknown) => {
        const key = typeof first === "string" ? first.replaceAll(":", "/") : "name";
        throw new TypeError(`the board has no method ${name}: ${advice(key, second)}`);
      };
      withHidden(prototype, { [name]: refuse });
    }
  }
}
