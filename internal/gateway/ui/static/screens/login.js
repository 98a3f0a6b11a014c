import { switchToken, token } from "../api.js";
import { html, submitting } from "../widgets.js";

const FIRST_TOKEN = `raftboard token create YOUR-NAME \\
  --role operator,supervisor --ttl 12h \\
  --endpoints ${location.hostname}:8970 \\
  --cacert ca.crt --cert NODE.crt --key NODE.key`;

/** @param {{refusal: string}} props */
export const Login = ({ refusal }) => html`<main class="login">
  <h1 class="brand"><img src="logo.svg" alt="" />Sign in to raftboard</h1>
  <form class="card padded" onSubmit=${submitting((form) => switchToken(String(form.get("token")).trim()))}>
    ${token() && html`<p class="notice bad" role="alert"><b>The node refused your token.</b><span>${refusal}</span></p>`}
    <label>Token<input name="token" type="password" placeholder="rbt_…" pattern="[ -~]+" required autofocus /></label>
    <button class="primary">Sign in</button>
    <small>Only this tab keeps the token, until you sign out or close it.</small>
  </form>
  <section class="card padded">
    <h2>How to get a token</h2>
    <p>Ask an operator, or make one on a node's machine with its certificate and gRPC address:</p>
    <pre>${FIRST_TOKEN}</pre>
    <p>A token with <code>--role observer</code> can look, but not change anything.</p>
  </section>
</main>`;
