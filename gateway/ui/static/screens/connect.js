// The screen Connect: the commands and environment variables with which an agent or a worker reaches this board.
import { createTokenAction, inviteAction } from "../actions/invite.js";
import { behindProxy } from "../api.js";
import { isAuthenticated, mainQueue, unfinishedCount, useLive, useSession } from "../live.js";
import { useState } from "../third_party/hooks.js";
import { h } from "../third_party/preact.js";
import { loadWorkers } from "../unserved.js";
import { card, copyButton, html, show } from "../widgets.js";

/** @param {string} title @param {string} text */
const snippet = (title, text) => card(title, html`<article><pre>${text}</pre></article>`, copyButton("Copy", text));

/** @param {string} text */
const shellWord = (text) => (/^[\w:/.,-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`);

/** A browser on Windows gets PowerShell's commands as well as the shell's, because the agent may run on Linux. */
const onWindows = () => navigator.userAgent.includes("Windows");

/** A proxy that terminates TLS has its own certificate, and the nodes' addresses may be out of reach behind it. */
const proxyEndsTLS = () => location.protocol === "https:" && behindProxy();

/** @param {Session} session @param {string} secret */
function snippets(session, secret) {
  const { board, cluster } = session;
  const needsAuthority = location.protocol === "https:" && !proxyEndsTLS();
  const throughProxy = { ENDPOINTS: `${location.hostname}:${location.port || 443}`, SERVER_NAME: location.hostname, PROFILE: "none" };
  const authenticated = isAuthenticated(session);
  const variables = {
    ENDPOINTS: cluster?.nodes.map((node) => node.grpc_addr).join(","),
    ...(proxyEndsTLS() && throughProxy),
    URL: new URL("..", location.href).href.slice(0, -1),
    BOARD: board,
    TOKEN: authenticated && (secret || "YOUR-TOKEN"),
  };
  const environment = [
    ...Object.entries(variables).map(([name, value]) => value && `export RAFTBOARD_${name}=${shellWord(value)}`),
    needsAuthority && `export RAFTBOARD_CACERT="\${RAFTBOARD_CACERT:-ca.crt}"`,
    // A token file takes precedence over RAFTBOARD_TOKEN. If these stayed set in an operator's terminal, the agent would act as
    // the operator.
    authenticated && "unset RAFTBOARD_TOKEN_FILE RAFTBOARD_CERT RAFTBOARD_KEY_FILE",
  ];
  const curl = ["curl", needsAuthority && '--cacert "$RAFTBOARD_CACERT"', authenticated && '-H "Authorization: Bearer $RAFTBOARD_TOKEN"'];
  const powerShell = [
    // PowerShell takes curly single quotes for quotes too, so each kind is escaped by doubling it.
    ...Object.entries(variables).map(([name, value]) => value && `$env:RAFTBOARD_${name} = '${value.replace(/['‘’‚‛]/g, "$&$&")}'`),
    needsAuthority && "if (-not $env:RAFTBOARD_CACERT) { $env:RAFTBOARD_CACERT = 'ca.crt' }",
    authenticated && "$env:RAFTBOARD_TOKEN_FILE = $env:RAFTBOARD_CERT = $env:RAFTBOARD_KEY_FILE = $null",
  ];
  return {
    powerShell: powerShell.filter(Boolean).join("\n"),
    environment: environment.filter(Boolean).join("\n"),
    curl: `${curl.filter(Boolean).join(" ")} "$RAFTBOARD_URL/v1/boards/$RAFTBOARD_BOARD/keys"`,
    mcp: `raftboard mcp config claude-code${authenticated ? "" : " --as scout"} --merge`,
  };
}

/**
 * The queues to offer a worker for: those that lack one, or else those that have work. The URL can only choose among them,
 * so that a crafted link cannot put words into a command.
 * @param {Unserved[]} unserved @param {Session} session @returns {{pattern: string, for?: string}[]}
 */
function queuesToServe(unserved, session) {
  const { params, counts, scope } = session;
  const chosen = unserved.filter((queue) => queue.pattern === params.queue && queue.for === params.for);
  const withWork = scope ? [] : (counts?.queues.filter(unfinishedCount) ?? []);
  const main = [{ pattern: mainQueue(session) }].filter(({ pattern }) => pattern);
  return [chosen, unserved, withWork].find((queues) => queues.length) ?? main;
}

/** With authentication, a worker has the name of its login. @param {{pattern: string, for?: string}} queue @param {Session} session */
function workerSnippet({ pattern, for: name }, session) {
  const asName = name && !isAuthenticated(session) ? ` --as ${shellWord(name)}` : "";
  const login = name && isAuthenticated(session) ? `, logged in as ${name}` : "";
  return snippet(`Any program as a worker for ${pattern}${login}`, `raftboard work ${shellWord(pattern)}${asName} -j 4 -- ./your-program`);
}

function WorkerSnippets() {
  const session = useSession();
  const loaded = useLive((get) => loadWorkers(get, session), [session.scope], { everyMs: 3000 });
  return show(loaded, ({ unserved = [] }) => queuesToServe(unserved, session).map((queue) => workerSnippet(queue, session)));
}

/** @param {Session} session */
const invitationCard = ({ board }) =>
  card(
    "First, invite the agent",
    html`<article>
      <p>Give each agent a login of its own. Its name signs the agent's work. Use the button, or run this as an operator:</p>
      <pre>raftboard invite scout --role worker --boards ${shellWord(board)}</pre>
      <p>Then log in on the agent's machine. The commands, MCP and Python use that login from then on.</p>
      <pre>raftboard login STRING${board !== "default" && `\nexport RAFTBOARD_BOARD=${shellWord(board)}`}</pre>
      ${board !== "default" && onWindows() && html`<p>In PowerShell, the second line is <code>$env:RAFTBOARD_BOARD = '${board}'</code>.</p>`}
    </article>`,
    inviteAction({ role: "worker", board }),
  );

export function Connect() {
  const session = useSession();
  const [secret, setSecret] = useState("");
  const { environment, powerShell, curl, mcp } = snippets(session, secret);
  const examples = [
    h(WorkerSnippets, {}),
    snippet("An MCP agent: claude-code, codex, gemini, opencode or cursor", mcp),
    snippet("Python", 'import raftboard\n\nraftboard.connect().append("facts/hello", "world")'),
  ];
  const forWindows = onWindows() && snippet("The environment in PowerShell", powerShell);
  if (!isAuthenticated(session)) return [snippet("First, set the environment", environment), forWindows, examples, snippet("HTTP", curl)];
  const advice = secret
    ? "The new token is in the environment below. Copy it now: it is shown only once."
    : proxyEndsTLS()
      ? "A login goes straight to the nodes. To go through this proxy, use a token and the environment below. The commands need a proxy that passes gRPC on."
      : "A program such as curl reads no login. It needs a token, the cluster's ca.crt and the environment below. The examples above work with these too.";
  return [
    invitationCard(session),
    examples,
    card("Without a login", html`<article>${advice}</article>`, createTokenAction(setSecret)),
    snippet("The environment", environment),
    forWindows,
    snippet("HTTP", curl),
  ];
}
