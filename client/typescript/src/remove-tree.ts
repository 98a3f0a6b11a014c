import { chmod, lstat, readdir, rm } from "node:fs/promises";
import { join } from "node:path";

/** Removes a job's directory, into which an archive may have brought read-only directories. */
export async function removeTree(top: string): Promise<void> {
  const remove = () => rm(top, { recursive: true, force: true, maxRetries: 3 }); // On Windows, a virus scanner may hold a new file.
  try {
    await remove();
  } catch {
    await makeWritable(top);
    await remove();
  }
}

async function makeWritable(path: string): Promise<void> {
  try {
    if (!(await lstat(path)).isDirectory()) return;
    await chmod(path, 0o700);
    for (const name of await readdir(path)) await makeWritable(join(path, name));
  } catch {
    // The next removal reports what is left.
  }
}
