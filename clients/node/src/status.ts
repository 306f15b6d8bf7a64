// Reads the state of a job from the rows of XTRACE.

/** What has become of a job in one group. */
export interface Status {
  state:
    | "delayed" | "waiting" | "running" | "retrying" | "done" | "dead" | "skipped" | "expired" | "deleted" | "unknown";
  attempts: number;
  /** When a job that is delayed or retrying comes next, if the server knows that. */
  due: Date | undefined;
  /** The text of the last failure, or "". */
  error: string;
}

/** A row whose group is null counts for every group. FakeClient has such rows, since it has no groups. */
export type TraceRow = [ms: number, event: Text, group: Text | null, text: Text, deliveries: number];
type Text = Buffer | string;
type State = Status["state"];

const OF_STREAM: Record<string, State | undefined> = {
  added: "waiting",
  delayed: "delayed",
  expired: "expired",
  deleted: "deleted",
  trimmed: "deleted",
  replaced: "deleted",
};

const OF_GROUP: Record<string, State | undefined> = {
  unread: "waiting",
  redriven: "waiting",
  delivered: "running",
  claimed: "running",
  retry: "retrying",
  nack: "retrying",
  timeout: "retrying",
  acked: "done",
  "dead-letter": "dead",
  "dead-letter-waiting": "dead",
  skipped: "skipped",
  filtered: "skipped",
  expired: "expired",
  unknown: "unknown",
};

const FINAL: State[] = ["done", "dead", "skipped", "expired"];

export function statusOf(rows: TraceRow[], group: string): Status {
  const status: Status = { state: "unknown", attempts: 0, due: undefined, error: "" };
  for (const [ms, word, rowGroup, text, deliveries] of rows) {
    const event = String(word);
    const owner = String(rowGroup ?? group);
    let state;
    if (owner === group) {
      state = OF_GROUP[event];
      if (event === "error") status.error = String(text);
      if (deliveries > 0) status.attempts = deliveries;
    } else if (!owner && !FINAL.includes(status.state)) {
      state = OF_STREAM[event];
    }
    if (!state) continue;
    status.state = state;
    status.due = ms > 0 && (event === "delayed" || event === "retry") ? new Date(ms) : undefined;
  }
  return status;
}
