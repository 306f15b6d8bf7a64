// Handles the jobs of produce.py. Each run continues the trace in the field `traceparent`.
import { propagation, ROOT_CONTEXT, SpanKind, SpanStatusCode, trace } from "@opentelemetry/api";
import { ConsoleSpanExporter, NodeTracerProvider, SimpleSpanProcessor } from "@opentelemetry/sdk-trace-node";
import { Redis } from "ioredis";
import { Job, Queue, router } from "streamd";

const provider = new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(new ConsoleSpanExporter())] });
provider.register();
const tracer = trace.getTracer("billing");

/** @type {import("streamd").Middleware} */
function traced(m, next) {
  const parent = propagation.extract(ROOT_CONTEXT, m.fields);
  const attributes = { "messaging.message.id": m.id, "job.name": m.name, "job.attempt": m.attempt };
  const options = { kind: SpanKind.CONSUMER, attributes };
  return tracer.startActiveSpan(`process ${m.stream}`, options, parent, async (span) => {
    try {
      await next();
      span.setAttribute("job.outcome", m.outcome());
    } catch (error) {
      const outcome = m.outcome(error);
      span.setAttribute("job.outcome", outcome);
      if (outcome !== "postponed") {
        span.recordException(error);
        span.setStatus({ code: SpanStatusCode.ERROR });
      }
      throw error;
    } finally {
      span.end();
    }
  });
}

const bill = new Job("bill");
const handler = router(bill.handle((m, order) => console.log("billed", order.cents)));
const redis = new Redis(process.env.STREAMD_URL ?? "redis://127.0.0.1:6379", { lazyConnect: true });
await new Queue(redis, "orders").work("billing", handler, { middleware: [traced], keep: 86_400_000 });
await provider.shutdown();
