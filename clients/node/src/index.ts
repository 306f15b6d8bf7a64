/**
 * Producers and workers for the queues of streamd.
 *
 *     const orders = new Queue(new Redis(), "orders");
 *     await orders.add({ amount: "19.90" });
 *     await orders.work("billing", bill, { concurrency: 8, keep: 86_400_000 });
 *
 * Delivery is at least once. Durations are milliseconds.
 */
export { type Handler, Later, Message, Permanent } from "./message";
export type { AddOptions, Logger, ScheduleOptions, WorkOptions } from "./options";
export { AddManyError, Queue } from "./queue";
export { type Fields, jsonFields } from "./values";
export type { Worker } from "./worker";
