// Reads server-sent events from the answer of one node.
import type { Readable } from "node:stream";

/** A node sends a comment every 10 s, so one that is silent for this long hangs. */
const SILENCE_MS = 25_000;
/**
 * A program that asks for no event for this long may have dropped its reader without a word, so the connection is closed.
 * If the program was only slow, its reader goes on from its cursor.
 */
const UNREAD_MS = 5000;

export type ServerEvent = { name: string; data: string };

export class EventStream {
  /** The stream was closed because nobody read it, which is not the node's fault. */
  wasUnread = false;
  readonly #chunks: AsyncIterator<string>;
  readonly #ready: ServerEvent[] = [];
  #unfinishedLine = "";
  #event: { name: string; data: string[] } = { name: "", data: [] };
  #timer: NodeJS.Timeout | undefined;

  constructor(private readonly body: Readable) {
    this.#chunks = body.setEncoding("utf8")[Symbol.asyncIterator]();
    this.#closeIfUnread();
  }

  /** Returns nothing once the stream has ended or broken off. An event that was cut short is left out. */
  async next(): Promise<ServerEvent | undefined> {
    while (!this.#ready.length) {
      this.#after(SILENCE_MS, () => this.close());
      const chunk = await this.#chunks.next().catch(() => undefined);
      if (!chunk || chunk.done) {
        this.close();
        return undefined;
      }
      this.#parse(chunk.value);
      this.#closeIfUnread();
    }
    return this.#ready.shift();
  }

  close(): void {
    clearTimeout(this.#timer);
    this.body.destroy();
  }

  #closeIfUnread(): void {
    this.#after(UNREAD_MS, () => {
      this.wasUnread = true;
      this.close();
    });
  }

  #after(ms: number, task: () => void): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(task, ms).unref();
  }

  #parse(chunk: string): void {
    const lines = chunk.split("\n");
    lines[0] = this.#unfinishedLine + lines[0];
    this.#unfinishedLine = lines.pop() ?? "";
    for (const line of lines) {
      const [, field, value = ""] = /^(event|data): ?(.*?)\r?$/s.exec(line) ?? [];
      if (field === "event") this.#event.name = value;
      if (field === "data") this.#event.data.push(value);
      if (line !== "" && line !== "\r") continue;
      const { name, data } = this.#event;
      if (data.length) this.#ready.push({ name, data: data.join("\n") });
      this.#event = { name: "", data: [] };
    }
  }
}
