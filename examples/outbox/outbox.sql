-- A row is a job whose transaction has committed, and that streamd has not confirmed yet.
CREATE TABLE outbox (
    -- The idempotency key. A serial number would come again in a new table or a restored database.
    key    uuid PRIMARY KEY DEFAULT gen_random_uuid(),
    stream text NOT NULL,
    fields jsonb NOT NULL CHECK (jsonb_typeof(fields) = 'object'),
    due    timestamptz NOT NULL DEFAULT clock_timestamp(), -- when a relay tries the row next
    error  text                                            -- why the last try failed
);

CREATE INDEX ON outbox (due);
