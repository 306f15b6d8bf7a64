// A web server that adds jobs, with their worker in the same process.
import express from "express";
import { Redis } from "ioredis";
import { Job, Probe, Queue, router, UnavailableError } from "streamd";
import { z } from "zod";

const Order = z.object({ number: z.int(), cents: z.int().positive() });
// An order is billed once, so a client can repeat a request whose job may exist.
const bill = new Job("bill", Order).with({ idempotencyKey: (order) => order.number });

const redis = new Redis(process.env.STREAMD_URL ?? "redis://127.0.0.1:6379", { lazyConnect: true });
const orders = new Queue(redis, "orders", { timeout: 2000 });
const probe = new Probe();
const app = express().use(express.json());

app.post("/orders", async (request, response) => {
  const order = Order.safeParse(request.body);
  if (!order.success) return response.status(400).json({ error: z.prettifyError(order.error) });
  const id = await bill.add(orders, order.data);
  response.status(202).json({ id });
});

app.get("/orders/:id", async (request, response) => {
  const { state } = await orders.status(request.params.id, "billing");
  response.status(state === "unknown" ? 404 : 200).json({ state });
});

app.get("/ready", (request, response) => {
  const health = probe.health();
  response.status(health.ready ? 200 : 503).json(health);
});

app.use((error, request, response, next) => {
  if (!(error instanceof UnavailableError)) return next(error);
  response.status(503).json({ mayExist: error.mayExist });
});

const server = app.listen(process.env.PORT ?? 3000, "127.0.0.1", (error) => {
  if (error) throw error;
  console.log("listening");
});

// The worker ends on SIGINT and SIGTERM.
const handler = router(bill.handle((m, order) => console.log("billed", order.cents)));
await orders.work("billing", handler, { probe, keep: 86_400_000 });
server.close();
