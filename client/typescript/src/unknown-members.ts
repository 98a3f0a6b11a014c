// Names the board's calls when a program reads a member that it lacks.

const EVERYDAY_CALLS =
  "get(key), set(key, value), mutate(key, fn), append(key, value), list(pattern), deleteAll(pattern), watch(pattern), search(text), " +
  "lock(name, fn), postTo(queue, value), postAndWait(queue, value), work(pattern, fn), results(pattern), postAll(items), " +
  "counts(pattern), cancel(pattern), retry(pattern), invalidate(ref), send(name, text), history(key), view(pattern), upload(paths) and " +
  'download(key, directory); request(method, path) has the rest, such as "items/edit", "queues", "inbox", "claims" and "trace"';

/** Promises, printers and test frameworks look for these on any object. */
const PROBED = /^([^a-z]|(to|is)[A-Z]|(then|inspect|href|length|name|nodeType|tagName|asymmetricMatch)$)/;

/** Warns when a program reads an unknown member. It stays undefined, so that a check for a feature still works. */
export function warnOfUnknownWords(prototype: object, warn: (board: object, subject: string, message: string) => void): void {
  const get = (base: object, name: string | symbol, board: object) => {
    const isGuess = typeof name === "string" && !(name in base) && !PROBED.test(name);
    if (isGuess) warn(board, `member ${name}`, `the board has no member ${name}: its everyday calls are ${EVERYDAY_CALLS}`);
    return Reflect.get(base, name, board);
  };
  Object.setPrototypeOf(prototype, new Proxy({}, { get }));
}
