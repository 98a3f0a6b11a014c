import { post, token } from "../api.js";
import { Action } from "../dialog.js";
import { useSession } from "../live.js";
import { useState } from "../third_party/hooks.js";
import { h } from "../third_party/preact.js";
import { card, html } from "../widgets.js";

/** @param {{title: string, text: string}} props */
function Snippet({ title, text }) {
  const [label, setLabel] = useState("Copy");
  const copy = () =>
    navigator.clipboard.writeText(text).then(
      () => setLabel("Copied"),
      () => setLabel("The browser refused"),
    );
  return card(
    title,
    html`<article><pre>${text}</pre></article>`,
    navigator.clipboard && html`<button onClick=${copy} onBlur=${() => setLabel("Copy")}>${label}</button>`,
  );
}

/** @param {string} text */
const shellWord = (text) => (/^[\w:/.,-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`);

/** @param {Session} session @param {string} secret */
function snippets({ board, cluster, counts }, secret) {
  const tls = location.protocol === "https:";
  const authenticated = token() || secret;
  const variables = {
    ENDPOINTS: cluster?.nodes.map((node) => node.grpc_addr).join(","),
    URL: new URL("..", location.href).href.slice(0, -1),
    BOARD: board,
    TOKEN: authenticated && (secret || "YOUR-TOKEN"),
  };
  const environment = [
    ...Object.entries(variables).map(([name, value]) => value && `export RAFTBOARD_${name}=${shellWord(value)}`),
    tls && `export RAFTBOARD_CACERT="\${RAFTBOARD_CACERT:-ca.crt}"`,
    // A token file wins over the token, so in an operator's terminal the agent would become an operator.
    authenticated && "unset RAFTBOARD_TOKEN_FILE RAFTBOARD_CERT RAFTBOARD_KEY_FILE",
  ];
  const curl = ["curl", tls && '--cacert "$RAFTBOARD_CACERT"', authenticated && '-H "Authorization: Bearer $RAFTBOARD_TOKEN"'];
  return {
    "First, set the environment": environment.filter(Boolean).join("\n"),
    "An MCP agent": `raftboard mcp config claude-code${authenticated ? "" : " --as scout"} --merge   # or codex, gemini, opencode, cursor`,
    "Any program as a worker": `raftboard work ${shellWord(counts?.queues[0]?.pattern ?? "claims/*")} -j 4 -- ./your-program`,
    HTTP: `${curl.filter(Boolean).join(" ")} "$RAFTBOARD_URL/v1/boards/$RAFTBOARD_BOARD/keys"`,
    Python: 'import raftboard\n\nraftboard.Board().append("facts/hello", "world")',
  };
}

/** @param {Session} session @param {(secret: string) => void} created @returns {Question} */
const newToken = (session, created) => ({
  title: `Create a token for the board ${session.board}`,
  verb: "Create",
  body: html`
    <label>Name<input name="name" placeholder="scout" required /></label>
    <label>Role<select name="role">${["worker", "observer", "orchestrator", "supervisor"].map((role) => html`<option>${role}</option>`)}</select></label>
    <label>Days until it expires<input name="days" type="number" min="1" defaultValue="30" required /></label>`,
  run: async (form) => {
    const request = {
      principal: form.get("name"),
      roles: [form.get("role")],
      boards: [session.board],
      ttl_ms: Number(form.get("days")) * 86400000,
    };
    created((await post(session, "/tokens", request)).token);
    return `Created a token for ${request.principal}.`;
  },
});

export function Connect() {
  const session = useSession();
  const [secret, setSecret] = useState("");
  const advice = secret
    ? "The new token is in the environment below. Copy it now: it is shown only once."
    : "Give each agent a token of its own. Its name signs the agent's work.";
  return html`
    ${
      location.protocol === "https:" &&
      card(
        "Token",
        html`<article>${advice}</article>`,
        h(Action, { label: "Create a token", roles: ["operator"], question: () => newToken(session, setSecret) }),
      )
    }
    ${Object.entries(snippets(session, secret)).map(([title, text]) => h(Snippet, { title, text }))}`;
}
