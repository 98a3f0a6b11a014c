// Reads what a person pastes: a token, or a login or join string in the format of transport/invite.
import { mistake } from "./actions/fields.js";

const VERSION = 1;
const TEXT_OFFSET = 33; // before the text come one byte of version and 32 bytes of the fingerprint of the cluster's authority
const SUM_BYTES = 4;

// Matches a secret that was pasted without its prefix. No ordinary name is both this long and of mixed case.
const FRAGMENT = /(?=[\w-]*[A-Z])(?=[\w-]*[a-z])[\w-]{40,}/g;

/** Removes what mail, chat and editors add. @param {string} pasted */
const clean = (pasted) => pasted.replace(/[\s\p{Cf}"'`‘’“”]/gu, "");

/** Finds a login or join string, even if it follows a command, is in angle brackets, or ends a sentence. @param {string} pasted */
function findString(pasted) {
  const [, prefix, encoded] = /(rb(?:login|join)_)(.*?)[<>.]*$/.exec(clean(pasted)) ?? [];
  return prefix ? { prefix, encoded } : undefined;
}

/** Returns no bytes for text that is not base64url. @param {string} encoded */
function decode(encoded) {
  if (!/^[\w-]*$/.test(encoded) || encoded.length % 4 === 1) return new Uint8Array();
  return Uint8Array.from(atob(encoded.replaceAll("-", "+").replaceAll("_", "/")), (character) => character.charCodeAt(0));
}

/** @param {Uint8Array} bytes */
const tokenIn = (bytes) => new TextDecoder().decode(bytes.slice(TEXT_OFFSET)).split(" ")[0];

/** @param {string} prefix @param {Uint8Array} bytes */
async function isWhole(prefix, bytes) {
  if (bytes.length <= TEXT_OFFSET + SUM_BYTES) return false;
  if (!crypto.subtle) throw mistake("The browser can check a login string only on an https page.", "Open the dashboard with https.");
  const summed = Uint8Array.from([...new TextEncoder().encode(prefix), ...bytes.slice(0, -SUM_BYTES)]);
  const sum = new Uint8Array(await crypto.subtle.digest("SHA-256", summed));
  return bytes.slice(-SUM_BYTES).every((byte, i) => byte === sum[i]);
}

/** Returns the token to sign in with, or throws what is wrong with the text. @param {string} pasted */
export async function tokenToSignIn(pasted) {
  const found = findString(pasted);
  if (!found) {
    if (/^rbt_[!-~]+$/.test(clean(pasted))) return clean(pasted);
    throw mistake("This is neither a login string nor a token.", "A login string begins with rblogin_, and a token with rbt_.");
  }
  if (found.prefix === "rbjoin_")
    throw mistake("This is a join string, which only admits a node.", "Ask an operator for a login string, which begins with rblogin_.");
  const bytes = decode(found.encoded);
  if (!(await isWhole(found.prefix, bytes)))
    throw mistake("This login string is cut off or altered.", "Copy all of it again, or ask an operator for a new one.");
  if (bytes[0] !== VERSION)
    throw mistake("A newer version of raftboard made this login string.", "Open the dashboard of a node that runs that version.");
  return tokenIn(bytes);
}

/**
 * Reduces a token, a login string or a join string to its ID, which is no secret and may stand in the URL.
 * Other text stays as it is, apart from anything in it that looks like a piece of a secret.
 * @param {string} text
 */
export function withoutSecret(text) {
  const found = findString(text);
  // The first 64 characters include the ID, so this works for a cut string too.
  const startOfToken = found && tokenIn(decode(found.encoded.slice(0, 64)));
  const id = /rbt_([a-z0-9]{8})/.exec(startOfToken ?? text)?.[1];
  if (id) return id;
  return found ? found.prefix : text.replace(FRAGMENT, "…");
}
