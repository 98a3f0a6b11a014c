// For node --import: sets OpenTelemetry up. Each span becomes a line of $SPANS.
import { appendFileSync } from "node:fs";
import { context, propagation, trace } from "@opentelemetry/api";
import { AsyncLocalStorageContextManager } from "@opentelemetry/context-async-hooks";
import { ExportResultCode, W3CTraceContextPropagator } from "@opentelemetry/core";
import { SimpleSpanProcessor, TracerProvider } from "@opentelemetry/sdk-trace";

const line = (span) => `typescript ${span.spanContext().traceId} ${span.attributes["raftboard.key"] ?? "-"} ${span.name}\n`;
const exporter = {
  export(spans, done) {
    appendFileSync(process.env.SPANS, spans.map(line).join(""));
    done({ code: ExportResultCode.SUCCESS });
  },
  async shutdown() {},
};
context.setGlobalContextManager(new AsyncLocalStorageContextManager());
propagation.setGlobalPropagator(new W3CTraceContextPropagator());
trace.setGlobalTracerProvider(new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter })] }));
