// Checks an item's input against the schema of its worker, which may come from any library that implements Standard Schema.
import { Permanent } from "./errors.js";
import type { InputIssue, InputSchema } from "./types.js";

/** The board cuts a long reason, and the fix at its end must stay. */
const NAMED_ISSUES = 3;
const ISSUE_LENGTH = 100;

export function checkSchema(schema: InputSchema<unknown> | undefined): void {
  if (schema === undefined || typeof schema?.["~standard"]?.validate === "function") return;
  throw new TypeError("the option input takes a Standard Schema, as of zod: write { input: z.object({ question: z.string() }) }");
}

/**
 * Returns what the schema makes of the input, in a box, because that value may have a `then`. Every attempt would get the same input,
 * so a misfit parks the item. If the schema itself throws, as when a service that it asks is down, only the attempt fails.
 */
export async function parseInput(schema: InputSchema<unknown>, input: unknown): Promise<{ value: unknown }> {
  const result = await schema["~standard"].validate(input);
  if (!result.issues) return result;
  const named = result.issues.slice(0, NAMED_ISSUES).map(describe);
  if (result.issues.length > NAMED_ISSUES) named.push(`and ${result.issues.length - NAMED_ISSUES} more`);
  const fix = "correct it with `raftboard edit KEY --value JSON`, and retry the item";
  throw new Permanent(`the input does not fit the worker's schema: ${named.join("; ")}; ${fix}`);
}

function describe({ path = [], message }: InputIssue): string {
  const keys = Array.from(path, (segment) => (typeof segment === "object" ? segment.key : segment));
  const field = keys.map((key) => (typeof key === "number" ? `[${key}]` : `.${String(key)}`)).join("");
  const text = `input${field}: ${message}`;
  return text.length > ISSUE_LENGTH ? `${text.slice(0, ISSUE_LENGTH).toWellFormed()}…` : text;
}
