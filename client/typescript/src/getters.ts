// The members of a value that its JSON lacks, such as getters: how to find them, and how to put them back on a step's value.
import { failure } from "./errors.js";
import type { Answer } from "./types.js";

export type Path = string[];

/**
 * Describes one member that JSON lacks. It has its `value`, or the path of the `same` value elsewhere, or the reason why it is `lost`.
 * These records are stored on the board, so later releases must read them.
 */
export type Member = {
  at: Path;
  /** The member is a getter, and its object has no toJSON that would leave it out on purpose. */
  getter?: true;
} & ({ value: unknown } | { same: Path } | { lost: string });

/** The members that `restore` has added to each object. A job may return such an object, or pass it on to another step. */
const restored = new WeakMap<object, Map<string, Member>>();

export const isObject = (value: unknown): value is Answer => typeof value === "object" && value !== null;
export const hasToJson = (value: Answer) => typeof value.toJSON === "function";
export const restoredMembers = (object: object) => restored.get(object) ?? new Map<string, Member>();
/** Writes a path as code, as in value.choices[0].text. */
export const spell = (root: string, path: Path) => root + path.map((name) => (/^\d+$/.test(name) ? `[${name}]` : `.${name}`)).join("");

/** The names of the getters that an object has from its class and the classes above. */
export function gettersOf(object: object): string[] {
  const prototype = Object.getPrototypeOf(object);
  if (prototype === Array.prototype || prototype === Object.prototype) return [];
  const names = new Set<string>();
  for (let above = prototype; above && Object.getPrototypeOf(above); above = Object.getPrototypeOf(above)) {
    for (const [name, { get }] of Object.entries(Object.getOwnPropertyDescriptors(above))) {
      if (get && !Object.hasOwn(object, name)) names.add(name);
    }
  }
  return [...names];
}

/** Says which getters are lost when a value is stored as plain JSON, if any are. It calls none of them. */
export function describeLostGetters(value: unknown, root: string): string | undefined {
  if (!isObject(value)) return undefined;
  const paths = new Map<Answer, string>([[value, root]]);
  for (const [object, path] of paths) {
    // A toJSON chooses for itself what is stored, and `encode` refuses an object with a tag, such as a Map.
    if (hasToJson(object) || Symbol.toStringTag in object) continue;
    const ofStep = [...(restored.get(object) ?? [])].flatMap(([name, member]) => (member.getter ? name : []));
    const names = [...gettersOf(object), ...ofStep];
    if (names.length) {
      const listed = names.slice(0, 4).join(", ") + (names.length > 4 ? ", …" : "");
      return `JSON leaves out the getters of ${path.slice(0, 200)} (${listed}): copy the members that you need into a plain object`;
    }
    for (const name of Object.keys(object)) {
      const inner = Object.getOwnPropertyDescriptor(object, name)?.value;
      if (isObject(inner) && !paths.has(inner)) paths.set(inner, spell(path, [name]));
    }
  }
  return undefined;
}

/** Throws if the value of a write has getters, because the key would silently lack them. */
export function refuseLostGetters(key: string, value: unknown): void {
  const lost = describeLostGetters(value, "value");
  if (lost) throw failure("bad_encoding", `nothing was written to ${key}`, lost);
}

/** Adds the members to a value. As in the original, they are not enumerable. Reading a lost one calls `onLost`. */
export function restore(value: unknown, members: Member[], onLost: (path: Path, why: string) => never): unknown {
  // Only own members are followed, so that a stored path cannot lead to a prototype.
  const follow = (path: Path) => path.reduce((from, name) => (isObject(from) && Object.hasOwn(from, name) ? from[name] : undefined), value);
  for (const member of members) {
    const owner = follow(member.at.slice(0, -1));
    const name = member.at.at(-1);
    if (!isObject(owner) || name === undefined) continue; // A hook may have rewritten the value.
    if ("lost" in member) {
      addHidden(owner, name, member, () => onLost(member.at, member.lost));
      continue;
    }
    const stored = "same" in member ? follow(member.same) : member.value;
    if (Object.hasOwn(owner, name)) owner[name] = stored;
    else addHidden(owner, name, member, () => stored);
  }
  return value;
}

function addHidden(owner: object, name: string, member: Member, get: () => unknown): void {
  const added = restoredMembers(owner).set(name, member);
  restored.set(owner, added);
  const set = (value: unknown) => {
    added.delete(name);
    Object.defineProperty(owner, name, { value, writable: true, enumerable: true, configurable: true });
  };
  Object.defineProperty(owner, name, { get, set, configurable: true });
}
