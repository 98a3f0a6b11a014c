// Prepares the result of a step for storing. Model libraries return objects whose useful members, such as `text`, are getters,
// which JSON leaves out. So the result is split into its JSON and a list of the other members, which getters.ts puts back.
//
// Such a member is stored only if its value follows from the JSON. Objects hide secrets in private fields, in members that are
// not enumerable and behind toJSON, and those must not reach the board.
import { isDeepStrictEqual } from "node:util";
import { gettersOf, hasToJson, isObject, type Member, type Path, restoredMembers, spell } from "./getters.js";
import { decode, Encoded, encode, isStream, MAX_DEPTH } from "./json.js";
import { hasHidden } from "./listing.js";
import { secretsIn } from "./masking.js";
import type { Answer } from "./types.js";

const SHARED_TEXT_LENGTH = 64; // A text of this length is stored once, however many getters return it.
const MAX_GETTER_DEPTH = 2; // Without a limit, a getter such as a vector's `negated` would yield new objects without end.
const PUBLIC_IDS = ["_request_id", "_workspace_id"]; // The SDKs of OpenAI and Anthropic declare these, but do not enumerate them.
const HIDDEN = "the object hides it from JSON";

/** An object, with its JSON and the number of getters that lead to it. */
type Found = { object: Answer; json: Answer; path: Path; depth: number };

const isOrdinary = (value: unknown) => Object.prototype.toString.call(value) === "[object Object]";

export class Capture {
  readonly value: unknown;
  readonly encoded: Encoded;
  readonly members: Member[];
  /** The path of one instance of each class, by its prototype. */
  readonly classes = new Map<Answer, Path>();
  readonly #members: Member[] = [];
  readonly #found: Found[] = [];
  /** Where each object and each long text first occurs, so that a getter which returns it is stored as a reference. */
  readonly #places = new Map<unknown, Path>();
  readonly #publicCopies = new Map<unknown, unknown>();
  #secrets: string[] | undefined;

  /** Throws the code bad_encoding if JSON cannot hold the result. */
  constructor(result: unknown) {
    this.encoded = new Encoded(encode(this.#copy(result, [], 0, []), "step.value"));
    // The brackets are needed because `decode` misses a bigint at the very start of a text.
    this.value = decode(`[${this.encoded.text}]`)[0];
    for (const found of this.#found) this.#addMembers(found); // The list grows by what the getters return.
    this.members = this.#members.length ? (decode(encode(this.#members)) as Member[]) : [];
  }

  /**
   * Returns plain data, and notes where each part is. It leaves what JSON cannot hold as it is, for `encode` to refuse.
   * `depth` is the number of getters that lead to the value.
   */
  #copy(value: unknown, path: Path, depth: number, parents: unknown[]): unknown {
    const same = this.#places.get(value);
    if (same && depth > 0) {
      // A getter has led to a value that is stored elsewhere, so a reference takes its place.
      this.#members.push({ at: path, same });
      return null;
    }
    if (typeof value === "string" && value.length >= SHARED_TEXT_LENGTH && !same) this.#places.set(value, path);
    if (!isObject(value) || parents.includes(value) || parents.length > MAX_DEPTH) return value;
    // This makes `encode` refuse the object itself. On a copy, it could not tell what this is.
    if (isStream(value) || JSON.isRawJSON(value)) encode(value, spell("step.value", path));
    const prototype = Object.getPrototypeOf(value);
    if (![null, Object.prototype, Array.prototype].includes(prototype)) this.classes.set(prototype, path);
    const json = jsonOf(value, parents.at(-1));
    const hasData = Array.isArray(json) || (isOrdinary(json) && Object.keys(json).length > 0);
    if (!hasData) return value;

    if (!same) this.#places.set(value, path);
    this.#found.push({ object: value, json, path, depth });
    const inside = [...parents, value];
    const copy = (inner: unknown, name: string | number) => this.#copy(inner, [...path, String(name)], depth, inside);
    if (Array.isArray(json)) return Array.from(json, copy);
    return Object.fromEntries(Object.entries(json).map(([name, inner]) => [name, copy(inner, name)]));
  }

  /** Records each member of an object that its JSON lacks: with its value, or with the reason why that is not stored. */
  #addMembers({ object, json, path, depth }: Found): void {
    const earlier = restoredMembers(object); // The object may be the value of an earlier step.
    const getters = gettersOf(object);
    const own = ArrayBuffer.isView(object) || hasHidden.has(object) ? [] : Object.getOwnPropertyNames(object);
    for (const name of [...own, ...getters]) {
      if (isInJson(json, name) || name === "toJSON" || name === "then") continue;
      const before = earlier.get(name);
      const isGetter = getters.includes(name) || Boolean(Object.getOwnPropertyDescriptor(object, name)?.get);
      const isGetterWithoutToJson = isGetter && json === object; // A toJSON may have left the getter out on purpose.
      const place = { at: [...path, name], getter: before ? before.getter : isGetterWithoutToJson || undefined };
      try {
        if (before && "lost" in before) throw new Error(before.lost);
        // The earlier step has already checked a restored member. Its depth is at least 1, as for every value outside the JSON.
        if (before) this.#storeMember(place, object[name], Math.max(depth, 1));
        else if (depth >= MAX_GETTER_DEPTH) throw new Error("too many getters lead to it");
        else this.#storeMember(place, isGetter ? this.#readGetter(object, name) : this.#readHidden(object, json, name), depth + 1);
      } catch (error) {
        this.#members.push({ ...place, lost: (error as Error).message.slice(0, 200).toWellFormed() });
      }
    }
    // A lost method throws when the job calls it. But a lost toString would silently give "[object Object]", so it is recorded as lost.
    const printsItself = !Array.isArray(object) && !own.includes("toString") && hasOwnText(object);
    if (printsItself) this.#members.push({ at: [...path, "toString"], lost: "it is a method" });
  }

  /** If the value cannot be stored, this undoes what it has recorded, and throws the reason. */
  #storeMember(place: Pick<Member, "at" | "getter">, value: unknown, depth: number): void {
    if (value === undefined) return;
    const same = this.#places.get(value);
    if (same) return void this.#members.push({ ...place, same });
    const sizes = { members: this.#members.length, found: this.#found.length, places: this.#places.size };
    try {
      const copy = this.#copy(value, place.at, depth, []);
      const text = encode(copy, "its value");
      this.#secrets ??= this.#secretsOutsideJson();
      if (this.#secrets.some((secret) => text.includes(secret))) throw new Error("it holds a secret of the environment");
      this.#members.splice(sizes.members, 0, { ...place, value: copy }); // The references inside it must come after it.
    } catch (error) {
      this.#members.length = sizes.members;
      this.#found.length = sizes.found;
      if (this.#places.size > sizes.places) for (const part of [...this.#places.keys()].slice(sizes.places)) this.#places.delete(part);
      throw error;
    }
  }

  #secretsOutsideJson(): string[] {
    const stored = this.encoded.text;
    const secrets = secretsIn(process.env).map((secret) => JSON.stringify(secret).slice(1, -1));
    return secrets.filter((secret) => !stored.includes(secret));
  }

  /** Returns a member that JSON leaves out and that is no getter, but only if its value is public anyway. */
  #readHidden(object: Answer, json: Answer, name: string): unknown {
    const value = object[name];
    if (value === undefined || PUBLIC_IDS.includes(name)) return value;
    const isVisibleAnyway = this.#places.has(value) || shows(json, name, value);
    if (isVisibleAnyway) return value;
    throw new Error(HIDDEN);
  }

  /** Returns a getter's value only if the getter gives the same on a copy of the object without hidden data. Then it reveals nothing. */
  #readGetter(object: Answer, name: string): unknown {
    const read = (receiver: unknown) => {
      try {
        return Reflect.get(object, name, receiver);
      } catch {
        throw new Error("its getter throws, or reads a private field");
      }
    };
    // A getter on the object itself, rather than on its class, may be a closure over secrets, which no copy would leave out.
    if (Object.hasOwn(object, name)) throw new Error(HIDDEN);
    // Run the getter on the public copy. A proxy notes whether the getter reads any data of the object.
    let readsData = false;
    const copy = this.#publicCopy(object) as object;
    const get = (target: object, key: PropertyKey, receiver: unknown) => {
      readsData ||= Object.hasOwn(target, key);
      return Reflect.get(target, key, receiver);
    };
    const watched = new Proxy(copy, { get });
    this.#publicCopies.set(watched, copy);
    const derived = read(watched);
    if (derived instanceof Promise) {
      derived.catch(() => {}); // Nobody awaits it, so its rejection would end the process.
      throw new Error("it is a promise");
    }
    const value = read(object);
    const mayBeSecret = (typeof value === "string" || isObject(value)) && !this.#places.has(value);
    const comesFromOutside = mayBeSecret && !readsData;
    if (!comesFromOutside && isDeepStrictEqual(this.#publicCopy(value), this.#publicCopy(derived))) return value;
    throw new Error("its getter reads more than the object's public data");
  }

  /** Copies a value with its classes, but only with the data that its JSON shows. */
  #publicCopy(value: unknown): unknown {
    if (!isObject(value) || [Date, URL, Uint8Array].some((builtIn) => value instanceof builtIn)) return value;
    if (this.#publicCopies.has(value)) return this.#publicCopies.get(value);
    const copy = Object.setPrototypeOf(Array.isArray(value) ? [] : {}, Object.getPrototypeOf(value));
    this.#publicCopies.set(value, copy);
    this.#publicCopies.set(copy, copy); // A getter may return a part of the copy, which needs no second copy.
    const json = jsonOf(value);
    const add = (name: string, enumerable: boolean) =>
      Object.defineProperty(copy, name, { value: this.#publicCopy(value[name]), enumerable, writable: true, configurable: true });
    for (const name of Object.keys(value)) if (json === value || shows(json, name, value[name])) add(name, true);
    for (const [name, member] of restoredMembers(value)) if (!("lost" in member)) add(name, false);
    return copy;
  }
}

function jsonOf(object: Answer, parent?: unknown): Answer {
  if (hasToJson(object)) return object.toJSON();
  // The Vercel AI SDK puts a tool's Error into an answer that has succeeded. `encode` would refuse an Error, and so the whole answer.
  const isErrorOfTool = object instanceof Error && isObject(parent) && "toolCallId" in parent;
  return isErrorOfTool ? { name: object.name, message: object.message } : object;
}

function isInJson(json: Answer, name: string): boolean {
  return Array.isArray(json) ? /^(\d+|length)$/.test(name) : Object.prototype.propertyIsEnumerable.call(json, name);
}

/** Whether the class of an object replaces toString. */
function hasOwnText(object: object): boolean {
  let root = object;
  while (Object.getPrototypeOf(root)) root = Object.getPrototypeOf(root);
  return object.toString !== root.toString;
}

/** Whether toJSON has only moved a member, as LangChain moves `content` to `kwargs.content`. */
function shows(json: unknown, name: string, value: unknown): boolean {
  if (!isObject(json)) return false;
  return Object.entries(json).some(([key, inner]) => {
    const mayBeIt = key === name || isObject(value);
    if (mayBeIt && isDeepStrictEqual(inner, value)) return true;
    return isObject(inner) && !hasToJson(inner) && shows(inner, name, value);
  });
}
