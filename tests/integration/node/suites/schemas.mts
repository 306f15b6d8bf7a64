// Jobs with the schemas of zod and valibot. The test checks the types of this file, and then runs it.
import { deepEqual, rejects } from "node:assert/strict";
import { FakeClient, Job, Message, Queue, router } from "streamd";
import * as v from "valibot";
import { z } from "zod";

const isPositive = async (cents: number) => cents > 0;
const toDate = (text: string) => new Date(text);
const schemas = [
  z.object({ cents: z.number().positive(), due: z.string().transform(toDate) }),
  z.object({ cents: z.number().refine(isPositive), due: z.string().transform(toDate) }),
  v.object({ cents: v.pipe(v.number(), v.minValue(1)), due: v.pipe(v.string(), v.transform(toDate)) }),
  v.objectAsync({
    cents: v.pipeAsync(v.number(), v.checkAsync(isPositive)),
    due: v.pipe(v.string(), v.transform(toDate)),
  }),
] as const;

const fake = new FakeClient();
const queue = new Queue<string>(fake, "orders");
for (const schema of schemas) {
  const bill = new Job("bill", schema);
  await bill.add(queue, { cents: 1990, due: "2001" });
  const added = fake.added().at(-1)!;
  deepEqual(added.fields, { job: "bill", data: '{"cents":1990,"due":"2001"}' });
  const years: number[] = [];
  await fake.run(router(bill.handle((_, order) => years.push(order.due.getUTCFullYear()))), added);
  years.push((await new Message("s", "1-0", ["data", added.fields.data]).json(schema)).due.getUTCFullYear());
  deepEqual(years, [2001, 2001]);

  // @ts-expect-error: cents is a number
  await rejects(bill.add(queue, { cents: "1990", due: "2001" }), /^TypeError: the job "bill" refuses .*: cents: /);
  await rejects(bill.add(queue, { cents: 0, due: "2001" }), /^TypeError: .*: cents: /);
  await rejects(bill.decode({ data: '{"cents":0,"due":"2001"}' }), /^Permanent: .*: cents: /);
  // @ts-expect-error: the handler gets the output of the schema
  bill.handle((_, order) => order.due.trim());
}

// JSON makes a text of a Date, so only a schema that reads the text will do.
await rejects(new Job("a", z.date()).encode(new Date(5)), /refuses the JSON/);
await rejects(new Job("a", v.date()).encode(new Date(5)), /refuses the JSON/);
const coerced = new Job("a", z.coerce.date());
deepEqual(await coerced.decode(await coerced.encode(new Date(5))), new Date(5));
