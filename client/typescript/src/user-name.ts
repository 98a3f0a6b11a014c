// The name of a caller that has no credential and states no name. The rule is that of the command line.
import { createHash } from "node:crypto";
import { userInfo } from "node:os";

const RESERVED = ["all", "swarm", "system", "anonymous", "operator"];

export const systemUser = () => nameFor(ownAccount(), process.getuid?.() ?? -1);

/**
 * Makes a valid name from a system account. If that gives no name or a reserved one, the name is made from the uid. On Windows the uid
 * is -1, so there a hash of the account keeps the users apart.
 */
export function nameFor(account: string, uid: number): string {
  const name = /[a-z].{0,47}/.exec(account.toLowerCase().replace(/[^\w-]/g, "-"))?.[0];
  if (name && !RESERVED.includes(name)) return name;
  return uid >= 0 ? `uid-${uid}` : `user-${createHash("sha256").update(account).digest("hex").slice(0, 8)}`;
}

function ownAccount(): string {
  try {
    return userInfo().username;
  } catch {
    return process.env.USER ?? ""; // A container often runs as a bare number.
  }
}
