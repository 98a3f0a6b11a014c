// The TypeScript client of the benchmark of features. faces/doc.go has its lines, and faces/order.go its tasks.
import { createInterface } from "node:readline";
import { connect } from "raftboard";

const items = ({ prefix, records }) => records.map((value) => ({ key: prefix + value.id, value }));

/** Awaits each call before it makes the next. */
const inTurn = (things, call) => Array.fromAsync(things, call);

const tasks = {
  set: async (board, order) => void (await inTurn(items(order), ({ key, value }) => board.set(key, value))),
  get: (board, { keys }) => inTurn(keys, async (key) => (await board.get(key)).value),
  list: (board, { prefix }) => board.keys(`${prefix}*`),
  dump: async (board, { prefix }) => (await board.list(`${prefix}*`)).map((entry) => entry.value),
  search: (board, { texts }) => inTurn(texts, async (question) => (await board.search(question)).hits[0].key),
  post: async (board, order) => void (await board.postAll(items(order))),
  results: (board, { prefix }) => Array.fromAsync(board.results(`${prefix}*`), (row) => row.result),
  async wait(board, order) {
    let results;
    const parent = async (job) => {
      const children = await job.board.postAll(items(order), { child: true });
      results = Object.values(await job.waitFor("children", children));
      return results.length;
    };
    await board.work(order.key, parent, { untilEmpty: true });
    return results;
  },
  upload: async (board, { key, path }) => void (await board.post(key, null, { attachments: await board.upload(path) })),
  download: async (board, { key, path }) => void (await board.download(key, path)),
  async trigger(board, { key, on, prefix }) {
    const added = await board.addTrigger(key, { on, post: prefix, existing: true });
    return Array.fromAsync(board.results(added.items, { waitMs: 60_000 }), (row) => row.result);
  },
  send: async (board, { key, texts }) => void (await inTurn(texts, (text) => board.send(key, text))),
  async tools(board, { calls }) {
    const tools = await board.tools();
    return inTurn(calls, (call) => tools[call.name].execute(call.arguments));
  },
};

const boards = new Map();
const lines = createInterface({ input: process.stdin })[Symbol.asyncIterator]();
for await (const line of lines) {
  const order = JSON.parse(line);
  if (!boards.has(order.board)) boards.set(order.board, await connect({ board: order.board }));
  const task = tasks[order.task];
  console.log(JSON.stringify(task !== undefined));
  if (!task) continue;

  await lines.next();
  const read = await task(boards.get(order.board), order);
  console.log("{}");

  await lines.next();
  console.log(JSON.stringify(read ?? null));
}
