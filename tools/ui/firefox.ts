// Debian's Firefox, driven over WebDriver BiDi, because Playwright can drive only its own build.
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, writeFileSync } from "node:fs";
import { resolve } from "node:path";
import type { TestContext } from "node:test";
import { eventually } from "./harness.ts";

// Without a proxy and without DNS, Firefox can reach none of its maker's services. The nodes have numeric addresses.
const PREFERENCES = { "network.proxy.type": 0, "network.dns.disabled": true, "network.trr.mode": 5 };

// BiDi's log has exceptions and console messages, but not these.
function logOtherFaults() {
  addEventListener("securitypolicyviolation", (event) => console.error(`${event.violatedDirective} refused ${event.blockedURI}`));
  addEventListener("unhandledrejection", (event) => console.error(`unhandled: ${event.reason}`));
}

/** Starts Firefox with a new profile that trusts the cluster's authority, and returns its address for BiDi. */
function start(t: TestContext) {
  const profile = resolve(mkdtempSync("firefox-"));
  const lines = Object.entries(PREFERENCES).map(([name, value]) => `user_pref("${name}", ${value});\n`);
  writeFileSync(`${profile}/user.js`, lines.join(""));
  execFileSync("certutil", ["-d", `sql:${profile}`, ..."-A -t C,, -n raftboard -i ca.crt".split(" ")]);
  const firefox = spawn("firefox-esr", ["--headless", "--no-remote", "--profile", profile, "--remote-debugging-port", "0"], {
    env: { PATH: process.env.PATH, HOME: profile, MOZ_DISABLE_NONLOCAL_CONNECTIONS: "1" },
    stdio: ["ignore", "ignore", "pipe"],
  });
  t.after(() => firefox.kill() && once(firefox, "exit"));
  let log = "";
  firefox.stderr.on("data", (chunk) => {
    log += chunk;
  });
  return eventually(() => /ws:\/\/[\d.:]+\b(?=\n)/.exec(log)?.[0] ?? assert.fail(log));
}

/** Returns a function that sends a command and gives its result. Errors that the page logs go to `faults`. */
async function connect(address: string, faults: string[]) {
  const socket = new WebSocket(`${address}/session`);
  await once(socket, "open");
  const waiting: PromiseWithResolvers<string>[] = [];
  socket.onmessage = ({ data }) => {
    const { id, params } = JSON.parse(data);
    if (params?.level === "error") faults.push(params.text);
    waiting[id]?.resolve(data);
  };
  socket.onclose = () => {
    for (const answer of waiting) answer.reject(new Error("Firefox has ended"));
  };
  return async (method: string, params: object) => {
    const id = waiting.push(Promise.withResolvers()) - 1;
    socket.send(JSON.stringify({ id, method, params }));
    const { result, message } = JSON.parse(await waiting[id].promise);
    return result ?? assert.fail(`${method}: ${message}`);
  };
}

/** Opens a tab, and collects its exceptions and policy violations. Firefox ends with the test. */
export async function openFirefox(t: TestContext, url: string) {
  const faults: string[] = [];
  const send = await connect(await start(t), faults);
  await send("session.new", { capabilities: {} });
  await send("session.subscribe", { events: ["log.entryAdded"] });
  const { context } = await send("browsingContext.create", { type: "tab" });
  await send("script.addPreloadScript", { functionDeclaration: String(logOtherFaults), contexts: [context], sandbox: "faults" });
  const resize = (width: number) => send("browsingContext.setViewport", { context, viewport: { width, height: 860 } });
  await resize(1280);
  await send("browsingContext.navigate", { context, url, wait: "complete" });

  async function run(expression: string) {
    const { result, exceptionDetails } = await send("script.evaluate", { expression, target: { context }, awaitPromise: true });
    return result ?? assert.fail(exceptionDetails.text);
  }
  /** Calls a function in the page. Its argument and its result travel as JSON. */
  const evaluate = async <A, R>(inPage: (argument: A) => R, argument?: A): Promise<Awaited<R>> =>
    JSON.parse((await run(`(async () => JSON.stringify((await (${inPage})(${JSON.stringify(argument)})) ?? null))()`)).value);
  const perform = (type: string, actions: object[]) => send("input.performActions", { context, actions: [{ type, id: type, actions }] });

  const click = (selector: string) =>
    eventually(async () => {
      const element = await run(`(e => (e.scrollIntoView({ block: "center" }), e))(document.querySelector(${JSON.stringify(selector)}))`);
      const move = { type: "pointerMove", x: 0, y: 0, origin: { type: "element", element } };
      await perform("pointer", [move, { type: "pointerDown", button: 0 }, { type: "pointerUp", button: 0 }]);
    });
  const type = (text: string) =>
    perform(
      "key",
      [...text].flatMap((value) => ["keyDown", "keyUp"].map((type) => ({ type, value }))),
    );

  async function screenshot(name: string) {
    if (!process.env.UI_SCREENSHOTS) return;
    const { data } = await send("browsingContext.captureScreenshot", { context, origin: "document" });
    writeFileSync(`${process.env.UI_SCREENSHOTS}/firefox-${name}.png`, data, "base64");
  }
  return { faults, evaluate, click, type, resize, screenshot };
}
