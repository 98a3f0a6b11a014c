// Decides which trace a post belongs to, and makes the spans of a job's run and steps.
import {
  activeContext,
  type Context,
  inContext,
  isTraceparent,
  OpenSpan,
  recordsSpans,
  remoteContext,
  SpanKind,
  type Trace,
  traceIn,
  wellFormedState,
} from "./telemetry.js";
import type { Answer } from "./types.js";

/** Marks the contexts that descend from a run. A batch or a limiter runs one job's code in the context of another job. */
const RUN = Symbol("raftboard run");

/** The trace of one run of a job. Without OpenTelemetry, it only passes on the context of the item. */
export class RunTrace {
  #span: OpenSpan | undefined;
  readonly #context: Context | undefined;

  constructor(
    pattern: string,
    private readonly grant: Answer,
  ) {
    if (!recordsSpans()) return;
    this.#span = new OpenSpan(`run ${pattern}`, { kind: SpanKind.consumer, attributes: this.#attributes() }, remoteContext(grant));
    this.#context = this.#span.context.setValue(RUN, this);
  }

  #attributes(): Record<string, string | number> {
    return { "raftboard.key": this.grant.key, "raftboard.attempt": this.grant.attempt };
  }

  /** The caller's context if it descends from this run, as that of a step or of the job's own span does. Otherwise that of the run. */
  #current(): Context | undefined {
    const active = activeContext();
    return active?.getValue(RUN) === this ? active : this.#context;
  }

  /** Runs the job, so that the spans which it makes are children of the run. */
  enter<T>(job: () => T): T {
    return inContext(this.#context, job);
  }

  step<T>(name: string, task: () => Promise<T>): Promise<T> {
    if (!this.#span) return task();
    const attributes = { ...this.#attributes(), "raftboard.step": name };
    return new OpenSpan(`step ${name}`, { kind: SpanKind.internal, attributes }, this.#current()).cover(task);
  }

  /** What a post of the job carries. */
  ofPost(): Trace {
    const { traceparent, tracestate } = this.grant;
    return traceIn(this.#current()) ?? { traceparent, tracestate };
  }

  fail(error: unknown): void {
    this.#span?.fail(error);
  }

  end(): void {
    this.#span?.end();
    this.#span = undefined; // An attempt may be closed twice.
  }
}

/** The context that `raftboard work` has given this process. */
export function inheritedTrace(): Trace | undefined {
  const { TRACEPARENT: traceparent, TRACESTATE: tracestate } = process.env;
  return isTraceparent(traceparent) ? { traceparent, tracestate: wellFormedState(tracestate) } : undefined;
}

/** The trace of a caller that is no job of a worker in this process. */
export const activeTrace = (): Trace | undefined => traceIn(activeContext());

/** Sends a post that belongs to no trace yet. It opens a span, so that the item's runs and descendants are still one trace. */
export function postInNewTrace<T>(target: string, send: (trace?: Trace) => Promise<T>): Promise<T> {
  if (!recordsSpans()) return send();
  const span = new OpenSpan(`post ${target}`, { kind: SpanKind.producer, attributes: {} }, activeContext());
  return span.cover(() => send(traceIn(span.context)));
}
