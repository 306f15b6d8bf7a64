/**
 * Producers and workers for the queues of streamd.
 *
 *     const bill = new Job<{ cents: number }>("bill");
 *     const orders = new Queue(new Redis(), "orders");
 *     await bill.add(orders, { cents: 1990 });
 *     await orders.work("billing", router(bill.handle(charge)), { concurrency: 8, keep: 86_400_000 });
 *
 * Delivery is at least once. Durations are milliseconds.
 */
export { UnavailableError } from "./call";
export { type Added, FakeClient, type RunOptions, type Scheduled } from "./fake";
export { Job, type JobOptions, router } from "./job";
export type { Logger } from "./log";
export { type Handler, Later, Message, type Outcome, Permanent, type Route } from "./message";
export type { Addition, AddMiddleware, Middleware } from "./middleware";
export type { AddManyOptions, AddOptions, CallOptions, QueueOptions } from "./options";
export type { ScheduleOptions, WorkOptions } from "./options";
export { type Health, Probe } from "./probe";
export { AddManyError, Queue } from "./queue";
export type { StandardSchema } from "./schema";
export type { Status } from "./status";
export { type Fields, jsonFields } from "./values";
export type { Worker } from "./worker";
