// Follows one run. Its events come as a stream from one node, and from the next node if that breaks off, because a cursor is valid at all.
import { EventStream } from "./event-stream.js";
import { decode } from "./json.js";
import { ARRAY_METHODS, awaitable, refusing, withHidden } from "./listing.js";
import type { Session } from "./session.js";
import { backoff, pause } from "./time.js";
import type { Following, FollowOptions, RunEvent, RunEvents } from "./types.js";

const NOT_OFFERED = [Symbol.iterator, ...ARRAY_METHODS, "on", "subscribe", "close", "cancel", "stop"];
const IN_A_LOOP = "a run is read in a loop, which break or the option signal ends: write `for await (const event of board.follow(key))`";

export function follow<Piece, Result>(session: Session, key: string, options: FollowOptions): Following<Piece, Result> {
  const follower = new Follower<Piece, Result>(session, key, options);
  const events = follower.events();
  // A generator takes `return` only after its next event, which may be hours away. A server calls it when its browser has left.
  const stop = () => {
    follower.stop();
    return events.return(undefined);
  };
  const reader = (): RunEvents<Piece, Result> => {
    const members = { next: () => events.next(), return: stop, [Symbol.asyncDispose]: async () => void (await stop()) };
    const iterator: RunEvents<Piece, Result> = { ...members, [Symbol.asyncIterator]: () => iterator };
    return refusing(iterator, NOT_OFFERED, IN_A_LOOP);
  };
  return awaitable(reader(), () => follower.begin().then(reader));
}

class Follower<Piece, Result> {
  readonly #stop = new AbortController();
  readonly #signal: AbortSignal;
  #cursor: string | undefined;
  #beginning: Promise<void> | undefined;
  #stream: EventStream | undefined;
  /** Sends the client's later calls to another node than that of the stream. */
  #leaveNode = () => {};

  constructor(
    private readonly session: Session,
    private readonly key: string,
    private readonly options: FollowOptions,
  ) {
    this.#cursor = options.after || undefined; // A service passes on its header Last-Event-ID, which may be null or empty.
    this.#signal = AbortSignal.any([this.#stop.signal, ...(options.signal ? [options.signal] : [])]);
  }

  stop(): void {
    this.#stop.abort();
  }

  /** The first connection fails after the client's timeout, like any call. Later ones outlast an outage. */
  begin(): Promise<void> {
    this.#beginning ??= this.#connect().catch((error) => {
      if (!this.#signal.aborted) throw error;
    });
    return this.#beginning;
  }

  async #connect(persists?: () => boolean): Promise<void> {
    const query = { children: this.options.children || undefined, after: this.#cursor };
    const call = { query, headers: { accept: "text/event-stream" }, signal: this.#signal, persists, streams: true };
    const { stream, leaveNode } = await this.session.send("GET", `follow/${this.key}`, call);
    this.#stream = new EventStream(stream);
    this.#leaveNode = leaveNode;
  }

  async *events(): AsyncGenerator<RunEvent<Piece, Result>, undefined> {
    try {
      await this.begin();
      for (let failures = 0; this.#stream; failures++) {
        for (let event = await this.#next(this.#stream); event; event = await this.#next(this.#stream)) {
          const isLast = event.kind === "end" && event.key === this.key;
          if (isLast) this.#stream.close();
          yield event;
          if (isLast) return;
          failures = 0;
        }
        this.#signal.throwIfAborted();
        if (!this.#stream.wasUnread) this.#leaveNode();
        if (failures) await pause(backoff(failures), this.#signal);
        await this.#connect(() => true);
      }
    } catch (error) {
      if (!this.#signal.aborted) throw error;
    } finally {
      this.stop();
      this.#stream?.close();
    }
  }

  /** Returns nothing if the reader must connect again. */
  async #next(stream: EventStream): Promise<RunEvent<Piece, Result> | undefined> {
    const sent = await stream.next();
    if (!sent || this.#signal.aborted) return undefined;
    const event = decode(sent.data);
    this.#cursor = event.cursor;
    const text = `id: ${event.cursor}\nevent: ${sent.name}\ndata: ${sent.data}\n\n`;
    return withHidden(event, { sse: () => text }) as RunEvent<Piece, Result>;
  }
}
