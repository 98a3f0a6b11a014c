// The form for signing in, which replaces the dashboard when the node refuses its requests.
import { asProblem, switchToken, token } from "../api.js";
import { tokenToSignIn } from "../secrets.js";
import { useState } from "../third_party/hooks.js";
import { html, problem, submitting } from "../widgets.js";

const FIRST_INVITATION = `raftboard invite YOUR-NAME \\
  --role operator,supervisor --ttl 12h \\
  --data-dir /var/lib/raftboard`;

/** @param {{refusal: string}} props */
export function Login({ refusal }) {
  const [mistake, setMistake] = useState(/** @type {import("../api.js").Problem | undefined} */ (undefined));
  const signIn = submitting((form) => tokenToSignIn(String(form.get("token"))).then(switchToken, (error) => setMistake(asProblem(error))));
  const refused = token() && html`<p class="notice bad" role="alert"><b>The node refused your token.</b><span>${refusal}</span></p>`;
  return html`<main class="login">
    <h1 class="brand"><img src="logo.svg" alt="" />Sign in to raftboard</h1>
    <form class="card padded" onSubmit=${signIn}>
      ${mistake ? problem(mistake) : refused}
      <label>Login string or token<input name="token" type="password" placeholder="rblogin_… or rbt_…" required autofocus /></label>
      <button class="primary">Sign in</button>
      <small>Only this tab keeps the token, until you sign out or close it.</small>
    </form>
    <section class="card padded">
      <h2>How to get a login string</h2>
      <p>Ask an operator to invite you, or run this on a node's machine, with that node's data directory:</p>
      <pre>${FIRST_INVITATION}</pre>
      <p>With <code>--role observer</code> you can look, but not change anything.</p>
    </section>
  </main>`;
}
