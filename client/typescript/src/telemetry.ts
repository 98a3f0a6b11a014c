// Reaches OpenTelemetry without importing it. Its API keeps what a program has registered under a global symbol, so that all copies of
// the API in a process share it. Reading that needs no dependency, and works in a bundle, where an import at run time finds nothing.

const REGISTRY = Symbol.for("opentelemetry.js.api.1");
const SPAN = Symbol.for("OpenTelemetry Context Key SPAN");
const TRACEPARENT = /^00-(?!0{32})([\da-f]{32})-(?!0{16})([\da-f]{16})-([\da-f]{2})$/;
const STATE_MEMBER = /^[a-z\d][a-z\d_*/@-]*=[ -+\--<>-~]+$/;
const STATUS_ERROR = 2;

export const SpanKind = { internal: 0, producer: 3, consumer: 4 } as const;

/** A W3C trace context, as the headers of a post and the members of a grant name it. */
export type Trace = { traceparent?: string; tracestate?: string };

export interface Context {
  getValue(key: symbol): unknown;
  setValue(key: symbol, value: unknown): Context;
}

interface Span {
  spanContext(): { traceId: string; spanId: string; traceFlags: number; traceState?: { serialize(): string } };
  setAttribute(name: string, value: string): unknown;
  setStatus(status: { code: number }): unknown;
  end(): void;
}

type SpanOptions = { kind: number; attributes: Record<string, string | number> };

interface Registry {
  trace?: { getTracer(name: string): { startSpan(name: string, options: SpanOptions, parent: Context): Span } };
  context?: { active(): Context; with<T>(context: Context, fn: () => T): T };
}

/** It is read at each use, because a program may set up OpenTelemetry after it has imported this package. */
const registry = () => (globalThis as { [REGISTRY]?: Registry })[REGISTRY];

export const recordsSpans = (): boolean => Boolean(registry()?.trace);

export const activeContext = (): Context | undefined => registry()?.context?.active();

export const isTraceparent = (text = ""): boolean => TRACEPARENT.test(text);

/** Leaves out what the board would refuse, so that a tracer or a variable cannot fail a post. */
export function wellFormedState(state = ""): string | undefined {
  const members = state.split(",").map((member) => member.trim());
  return members.filter((member) => STATE_MEMBER.test(member)).join() || undefined;
}

export function inContext<T>(context: Context | undefined, fn: () => T): T {
  const manager = registry()?.context;
  return context && manager ? manager.with(context, fn) : fn();
}

/** Returns nothing if the context has no span, or one of a tracer that does nothing, whose ids are zero. */
export function traceIn(context: Context | undefined): Trace | undefined {
  const span = context?.getValue(SPAN) as Span | undefined;
  if (!span) return undefined;
  const { traceId, spanId, traceFlags, traceState } = span.spanContext();
  const traceparent = `00-${traceId}-${spanId}-${traceFlags.toString(16).padStart(2, "0")}`.toLowerCase();
  return isTraceparent(traceparent) ? { traceparent, tracestate: wellFormedState(traceState?.serialize()) } : undefined;
}

/** A context whose span lies in another process. It has nothing of the context in which the worker was started. */
export function remoteContext({ traceparent = "", tracestate }: Trace): Context {
  const [, traceId, spanId, flags] = TRACEPARENT.exec(traceparent) ?? [];
  if (!flags) return new Values();
  const traceState = tracestate ? new TraceState(tracestate.split(",").map((member) => member.trim())) : undefined;
  const ids = { traceId, spanId, traceFlags: Number.parseInt(flags, 16), traceState, isRemote: true };
  return new Values().setValue(SPAN, { spanContext: () => ids, isRecording: () => false });
}

/** A span that has begun. Make one only if `recordsSpans` is true. */
export class OpenSpan {
  readonly context: Context;
  readonly #span: Span | undefined;

  constructor(name: string, options: SpanOptions, parent: Context = new Values()) {
    this.#span = registry()?.trace?.getTracer("raftboard").startSpan(name, options, parent);
    this.context = parent.setValue(SPAN, this.#span);
  }

  /** It records only the error's class. A message may quote a customer's values, and no erasure reaches a trace. */
  fail(error: unknown): void {
    this.#span?.setAttribute("error.type", error instanceof Error ? error.name : "_OTHER");
    this.#span?.setStatus({ code: STATUS_ERROR });
  }

  end(): void {
    this.#span?.end();
  }

  /** Runs the task as the whole of this span. */
  async cover<T>(task: () => Promise<T>): Promise<T> {
    try {
      return await inContext(this.context, task);
    } catch (error) {
      this.fail(error);
      throw error;
    } finally {
      this.end();
    }
  }
}

/** OpenTelemetry's interface Context. The API does not register its empty context. */
class Values implements Context {
  constructor(private readonly values: ReadonlyMap<symbol, unknown> = new Map()) {}

  getValue(key: symbol): unknown {
    return this.values.get(key);
  }

  setValue(key: symbol, value: unknown): Values {
    return new Values(new Map(this.values).set(key, value));
  }

  deleteValue(key: symbol): Values {
    return this.setValue(key, undefined);
  }
}

/** OpenTelemetry's interface TraceState, which samplers read and change. Each member is "key=value". */
class TraceState {
  constructor(private readonly members: string[]) {}

  get(key: string): string | undefined {
    return this.members.find((member) => member.startsWith(`${key}=`))?.slice(key.length + 1);
  }

  set(key: string, value: string): TraceState {
    const mostMembers = 32;
    return new TraceState([`${key}=${value}`, ...this.unset(key).members].slice(0, mostMembers));
  }

  unset(key: string): TraceState {
    return new TraceState(this.members.filter((member) => !member.startsWith(`${key}=`)));
  }

  serialize(): string {
    return this.members.filter(Boolean).join();
  }
}
