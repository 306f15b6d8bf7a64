import { SilenceError } from "./connection";
import type { Group } from "./group";
import { isError, type Link } from "./link";

const SILENCES = 2; // after so many, a message and its neighbours are tested
const MAX_MISSES = 2; // a single test may fall silent for other reasons
const TESTING_MS = 1000; // of one search
const MAX_SUSPECTS = 10_000; // nothing else is forgotten, and forgetting only repeats tests

export type Orphan = [id: string, receipt: string];

interface Suspect {
  silences: number; // of reads
  misses: number; // tests that fell silent
  arrived?: boolean; // in a test
  left?: string; // the receipt of the delivery that is left to VISIBILITY
}

function isLarge(suspect: Suspect): boolean {
  return suspect.misses >= MAX_MISSES;
}

function keyOf(group: Group, id: string): string {
  return `${id} ${group.stream}`;
}

/**
 * Finds the messages that the network cannot carry. They would be read first for ever, and block all others, so they
 * are left to VISIBILITY. Until each message of a lost reply is tested, all are given back together: the parts of a
 * reply would hold up several workers.
 */
export class Suspects {
  anyLeft = false;
  readonly #messages = new Map<string, Suspect>();

  isLeft(group: Group, [id, receipt]: Orphan): boolean {
    return this.#messages.get(keyOf(group, id))?.left === receipt;
  }

  /** Takes the deliveries that were lost in a silence, and returns those to give back. */
  async sift(link: Link, group: Group, lost: Orphan[], mayTest: boolean): Promise<Orphan[]> {
    if (this.#messages.size > MAX_SUSPECTS) this.#messages.clear();
    const suspects = lost.map(([id]) => this.#of(group, id));
    for (const suspect of suspects) suspect.silences++;
    const suspected = suspects.some((suspect) => suspect.silences >= SILENCES);
    const untested = lost.filter((_, i) => !suspects[i].arrived && !isLarge(suspects[i]));
    if (untested.length && !(suspected && mayTest && (await this.#test(link, group, lost, untested)))) return lost;
    for (const [i, [id, receipt]] of lost.entries()) {
      if (!isLarge(suspects[i])) continue;
      suspects[i].left = receipt;
      this.anyLeft = true;
      const fix = "check the MTU of the network";
      group.log("warn", "message never arrives, and is left to VISIBILITY", { id, fix });
    }
    return lost.filter((_, i) => !isLarge(suspects[i]));
  }

  #of(group: Group, id: string): Suspect {
    const suspect = this.#messages.get(keyOf(group, id)) ?? { silences: 0, misses: 0 };
    this.#messages.set(keyOf(group, id), suspect);
    return suspect;
  }

  /** Fetches the untested messages one by one, and reports whether all have arrived in time. */
  async #test(link: Link, group: Group, lost: Orphan[], untested: Orphan[]): Promise<boolean> {
    const [extended] = await link.send([["XDELIVERY", ...group.where, "EXTEND", "IDS", lost.length, ...lost.flat()]]);
    if (isError(extended)) return false; // the give-back reports it
    const end = performance.now() + TESTING_MS;
    for (const [id] of untested) {
      const [reply] = await link.send([["XRANGE", group.stream, id, id]]); // a claim would spend an attempt
      if (reply instanceof SilenceError) this.#of(group, id).misses++;
      else if (isError(reply)) group.log("warn", "cannot test a message whose reply was lost", { id, error: reply });
      else this.#of(group, id).arrived = true;
      if (isError(reply) || performance.now() > end) return false;
    }
    return true;
  }
}
