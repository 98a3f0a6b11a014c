// Keeps secrets out of the text that a worker sends, by the same rules as the workers of Go and Python.
import { unescape as unquote } from "node:querystring";
import { stripVTControlCharacters } from "node:util";

const LEAST_BYTES = 8; // A shorter value would also match ordinary words and numbers.
// The name of a variable marks it as secret if it matches SECRET_PART or SECRET_WORD, and not PUBLIC_NAME.
const SECRET_PART = /KEY|TOKEN|SECRET|PASSW|PASSPHRASE|CREDENTIAL|AUTHORIZATION|CONN(ECTION)?_?STR|WEBHOOK/i;
const SECRET_WORD = /(^|_)(PAT|CREDS|DSN|JWT)(_|$)|(^|_)(PASS|AUTH|AUTH_CONFIG|COOKIE)$|SSHPASS$|_PWD$|^RAFTBOARD_LOGIN$/i;
const PUBLIC_NAME = /^(RAFTBOARD_KEY|GOOGLE_APPLICATION_CREDENTIALS|CREDENTIALS_DIRECTORY)$|_FILE$/i;
// Finds a setting such as password=… within a value. Its groups capture what follows the = in double quotes, single quotes or braces.
// A bare value is captured twice, because its end is not known: once up to a semicolon, and once up to the first space, & or semicolon.
const SECRET_SETTING =
  /(?:password|pwd|accountkey|accesskey|api_?key|secret|token|\bsig) *= *(?="([^"]*)"|'([^']*)'|\{([^}]*)\}|(([^;&\s"]*)[^;\n"]*))/gi;
const URL_PASSWORD = /:\/\/[^\s/:]*:([^\s/"]+)@/g;

export function secretsIn(environment: Record<string, string | undefined>): string[] {
  // RAFTBOARD_MASK names further secret variables, with * as a wildcard.
  const patterns = (environment.RAFTBOARD_MASK ?? "").split(/[\s,]+/);
  const namedByUser = new RegExp(`^(${patterns.map((one) => one.replace(/\W/g, (c) => (c === "*" ? ".*" : `\\${c}`))).join("|")})$`, "i");
  const values = Object.entries(environment).flatMap(([name, value = ""]) => {
    const looksSecret = SECRET_PART.test(name) || SECRET_WORD.test(name);
    const isSecret = (looksSecret && !PUBLIC_NAME.test(name)) || namedByUser.test(name);
    return isSecret ? [value, ...jsonStrings(value)].flatMap((text) => [text, ...passwords(text)]) : passwords(value);
  });
  // Each line counts too, because a job may log a private key line by line.
  const parts = values.flatMap((value) => [value, ...value.split(/[\r\n]/)]).map((part) => part.trim());
  return [...new Set(parts)].filter((part) => Buffer.byteLength(part) >= LEAST_BYTES);
}

function passwords(text: string): string[] {
  const found = [...text.matchAll(URL_PASSWORD), ...text.matchAll(SECRET_SETTING)].flatMap((match) => match.slice(1));
  return found.flatMap((one) => (one ? [one, unquote(one)] : []));
}

/** The string values of a JSON document, both as they are written and as a job would print them. */
function jsonStrings(text: string): string[] {
  if (!/^\s*[{["]/.test(text)) return [];
  return [...text.matchAll(/"((?:[^"\\]|\\.)*)"(\s*:)?/g)].flatMap(([quoted, written = "", isName]) => {
    try {
      return isName ? [] : [written, JSON.parse(quoted)];
    } catch {
      return [written];
    }
  });
}

/**
 * Replaces each secret in a text with ***. It finds all of them first, because replacing one would hide another that overlaps it.
 * It also removes color codes, which could split a secret.
 */
export function masked(colored: string, secrets: readonly string[]): string {
  const text = stripVTControlCharacters(colored).replaceAll("\0", "");
  const spans: [number, number][] = [];
  for (const secret of secrets.filter(Boolean)) {
    for (let at = text.indexOf(secret); at >= 0; at = text.indexOf(secret, at + 1)) spans.push([at, at + secret.length]);
  }
  let shown = "";
  let from = 0; // The text before this offset is already in `shown`, or masked.
  for (const [start, end] of spans.sort((a, b) => a[0] - b[0])) {
    if (start >= from) shown += `${text.slice(from, start)}***`;
    from = Math.max(from, end);
  }
  return shown + text.slice(from);
}
