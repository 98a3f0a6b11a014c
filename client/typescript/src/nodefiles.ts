// Reads and writes the local files that may list newer nodes than a client's settings: the one that `raftboard work` keeps for
// its jobs, the saved login's profile.json, and learned-urls.json beside that.
import { randomUUID } from "node:crypto";
import { readFileSync, renameSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { type Access, setting } from "./access.js";
import type { Answer } from "./types.js";

/** A file counts only if the client got its URLs from the same source. Other URLs may lead to another cluster. */
export class NodeFiles {
  /** The cluster's ID in the saved login. The present ID may differ, because a recovery gives a cluster a new ID and keeps its logins. */
  readonly #loginId: string | undefined;
  readonly #configured: string[];
  /** The path of the file that `raftboard work` keeps, if that file counts. */
  readonly #ofWorker: string | undefined;
  /** The path of learned-urls.json, if the saved login counts. */
  readonly #learned: string | undefined;

  constructor(
    access: Access,
    private readonly warn: (message: string) => void,
  ) {
    this.#configured = access.urls.map((url) => url.href);
    const ofWorker = setting("NODES_FILE"); // `raftboard work` keeps it current for its jobs.
    // Each text in inherited_urls is a list of URLs, separated by commas.
    const areConfigured = (urls: string) => urls.split(",").every(this.#isConfigured);
    if (ofWorker && texts(read(ofWorker).inherited_urls).some(areConfigured)) this.#ofWorker = ofWorker;

    if (!access.tokenFile) return;
    const profile = join(dirname(access.tokenFile), "profile.json");
    const saved = read(profile);
    if (!texts(saved.urls).some(this.#isConfigured)) return;
    this.#loginId = saved.cluster_id;
    this.#learned = join(dirname(profile), "learned-urls.json");
  }

  readonly #isConfigured = (url: string) => URL.canParse(url) && this.#configured.includes(new URL(url).href);

  /** Returns what each file has now. */
  read(): { clusterId: string; urls: string[] }[] {
    const files = this.#ofWorker ? [read(this.#ofWorker)] : [];
    if (this.#learned) {
      // A later login may have given the profile's name to another cluster.
      const [profile, learned] = [read(join(dirname(this.#learned), "profile.json")), read(this.#learned)];
      if (profile.cluster_id === this.#loginId) files.push(profile);
      if (learned.login_cluster_id === this.#loginId) files.push(learned);
    }
    return files.flatMap((saved) => (saved.cluster_id ? { clusterId: saved.cluster_id, urls: texts(saved.urls) } : []));
  }

  /** Keeps new URLs beside the saved login, so that a restarted program finds the cluster. */
  save(clusterId: string, urls: string[]): void {
    if (!this.#learned || urls.every(this.#isConfigured)) return;
    const content = JSON.stringify({ cluster_id: clusterId, login_cluster_id: this.#loginId, urls });
    if (JSON.stringify(read(this.#learned)) === content) return;
    const draft = `${this.#learned}.${randomUUID()}`;
    try {
      writeFileSync(draft, content);
      replace(draft, this.#learned);
    } catch (error) {
      this.warn(`the cluster has new nodes, which cannot be saved (${(error as Error).message}): run \`raftboard login\` again`);
    }
  }
}

/** Retries, because Windows refuses a rename while another process reads the file, and all local workers learn of a node at once. */
function replace(draft: string, file: string, pausesMs = [10, 40, 150]): void {
  try {
    renameSync(draft, file);
  } catch (error) {
    if ((error as Answer).code !== "EPERM" || !pausesMs.length) throw error;
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, pausesMs[0]); // This is a synchronous sleep.
    replace(draft, file, pausesMs.slice(1));
  }
}

function read(file: string): Answer {
  try {
    return JSON.parse(readFileSync(file, "utf8")) ?? {};
  } catch {
    return {}; // The configured URLs work without the file.
  }
}

const texts = (values: unknown): string[] => (Array.isArray(values) ? values.filter((value) => typeof value === "string") : []);
