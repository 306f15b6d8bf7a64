const FRESH_MS = 5000;

export interface Health {
  /** The worker has not ended. */
  alive: boolean;
  /** The worker takes jobs, and the server has answered it within the last 5 seconds. */
  ready: boolean;
  /** "" if ready, else "starting", "waiting for the server", "stopping", "stopped" or the worker's error. */
  reason: string;
  /** The number of handlers that run, without the stuck ones. */
  running: number;
  /** The number of handlers that ignore their timeout. */
  stuck: number;
}

/** The part of a worker's state that a probe reads. */
interface Watched {
  stuck: ReadonlySet<unknown>;
  running: number;
  answeredAt: number;
  offline: boolean;
  joined: boolean;
  stopping: boolean;
  ended: boolean;
  error?: Error;
}

/** Tells the health of the worker that has it as the option `probe`. */
export class Probe {
  #state?: Watched;

  /** Sends no request. */
  health(): Health {
    const state = this.#state;
    const reason = state ? reasonOf(state) : "starting";
    const stuck = state?.stuck.size ?? 0;
    return { alive: !state?.ended, ready: !reason, reason, running: (state?.running ?? 0) - stuck, stuck };
  }

  /** @internal */
  watch(state: Watched): void {
    if (this.#state && !this.#state.ended) throw new TypeError("another worker has this probe: give each its own");
    this.#state = state;
  }
}

function reasonOf(state: Watched): string {
  if (state.error) return state.error.message;
  if (state.ended) return "stopped";
  if (state.stopping) return "stopping";
  if (state.offline) return "waiting for the server";
  if (!state.joined) return "starting";
  return performance.now() - state.answeredAt > FRESH_MS ? "waiting for the server" : "";
}
