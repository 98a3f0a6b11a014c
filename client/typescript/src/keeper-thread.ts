// The program of the thread that renews a worker's leases while a job blocks the event loop. keeper.ts starts it.
// It is a string, because a bundler would lose a file of its own, and rewrite a function.
//
// A pulse is the worker's regular sign of life. It lists the nodes, the credentials, and the loops (sessions) that hold the leases.
// If no new pulse arrives within its silenceMs, the thread renews those loops until one does.
export const KEEPER_THREAD = `
const { parentPort } = require("node:worker_threads");
const MAX_IN_FLIGHT = 32;
const MAX_ANSWER_LENGTH = 1 << 20;

const transportOf = (url) => require(url.startsWith("https:") ? "node:https" : "node:http");

// Returns the options that send one request through the proxy.
async function throughProxy({ url, tunnel }, trust, signal) {
  const socket = await new Promise((resolve, reject) => {
    const onAnswer = (answer, opened) => {
      opened.on("error", reject);
      if (answer.statusCode < 300) resolve(opened);
      else opened.destroy(new Error("the proxy has refused the tunnel"));
    };
    transportOf(tunnel.protocol).request({ ...tunnel, signal }).on("connect", onAnswer).on("error", reject).end();
  });
  if (!url.startsWith("https:")) return { createConnection: () => socket, defaultPort: 80 };
  const createConnection = ({ host }) => {
    const servername = trust.servername ?? (require("node:net").isIP(host) ? "" : host);
    return require("node:tls").connect({ ...trust, host, servername, socket });
  };
  return { createConnection, defaultPort: 443 };
}

// Returns the answer to a success, and throws any other.
async function send(node, target, options, { tls, ttlMs }) {
  const trust = { rejectUnauthorized: true, allowPartialTrustChain: true, ...tls };
  const signal = AbortSignal.timeout(Math.ceil(ttlMs / 3));
  const way = node.tunnel && (await throughProxy(node, trust, signal));
  const response = await new Promise((resolve, reject) => {
    transportOf(node.url).request(node.url + target, { ...trust, ...way, ...options, signal }, resolve).on("error", reject).end();
  });
  let text = "";
  for await (const chunk of response.setEncoding("utf8")) {
    text += chunk;
    if (text.length > MAX_ANSWER_LENGTH) throw new Error("the answer is too long");
  }
  if (response.statusCode !== 200) throw new Error("the request was refused");
  return JSON.parse(text);
}

async function renew(port, pulse, loop) {
  for (const node of pulse.nodes) {
    try {
      const isLearned = node.clusterId !== undefined;
      if (isLearned && (await send(node, "/v1/cluster/id", {}, pulse)).cluster_id !== node.clusterId) continue;
      const askedAt = process.hrtime.bigint();
      await send(node, pulse.target + encodeURIComponent(loop), { method: "PUT", headers: pulse.headers }, pulse);
      pulse.nodes = [node, ...pulse.nodes.filter((other) => other !== node)];
      port.postMessage({ loop, askedAt });
      return;
    } catch {
      // If no node renews the lease, the worker reports that after the block.
    }
  }
}

function renewAll(port, pulse) {
  const left = [...pulse.loops];
  return Promise.all(Array.from({ length: MAX_IN_FLIGHT }, async () => {
    while (left.length) await renew(port, pulse, left.pop());
  }));
}

parentPort.on("message", (port) => {
  let latest;
  let timer;
  const takeOver = async (pulse) => {
    await renewAll(port, pulse);
    if (pulse === latest) timer = setTimeout(takeOver, pulse.ttlMs / 5, pulse);
  };
  port.on("message", (pulse) => {
    latest = pulse;
    clearTimeout(timer);
    timer = setTimeout(takeOver, pulse.silenceMs, pulse);
  });
  port.on("close", () => {
    latest = undefined;
    clearTimeout(timer);
  });
});
`;
