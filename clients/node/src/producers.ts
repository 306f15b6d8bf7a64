// Gives out the names and tokens for IDMP.
import { randomBytes } from "node:crypto";

/** A stream remembers so many tokens of each producer: the default IDMP-MAXSIZE. */
export const MAX_TOKENS = 100;

class Producer {
  readonly name = randomBytes(16).toString("base64url");
  next = 0;
  oldest = 0; // no running call has an earlier token
  calls = 0;
}

// Calls share and reuse producers, because each takes memory on the server.
const idle: Producer[] = [];
let current = new Producer();

/** Lends `count` consecutive tokens. No later token pushes them out while `use` runs. */
export async function withTokens<R>(count: number, use: (name: string, first: number) => Promise<R>): Promise<R> {
  if (current.next + count > current.oldest + MAX_TOKENS) current = idle.pop() ?? new Producer();
  const producer = current;
  const first = producer.next;
  producer.next += count;
  producer.calls++;
  try {
    return await use(producer.name, first);
  } finally {
    producer.calls--;
    if (!producer.calls) {
      producer.oldest = producer.next;
      if (producer !== current) idle.push(producer);
    }
  }
}
