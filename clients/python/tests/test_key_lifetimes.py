"""The statements of docs/jobs.md on how long a key counts."""

from test_jobs import until
from test_streamd import PATIENCE, Case, client

from streamd import Job, Message, Router


class Lifetimes(Case):
    def test_an_idempotency_key_outlives_a_cancelled_job(self) -> None:
        job = Job("j", int, idempotency_key=int)
        for delay in 0, 3600:
            id = job.add(self.queue, delay, delay=delay)
            self.assertTrue(self.queue.cancel(id))
            self.assertEqual(job.add(self.queue, delay), id)
        self.assertEqual(self.attempts(), [])

    def versions(self, backoff: float, runs: int) -> list[int]:
        """Lets the first version fail once, after the second is due. Returns those of the first runs."""
        job = Job("j", dict[str, int], debounce=(lambda doc: doc["id"], 0.001))
        seen = []

        def handle(m: Message, doc: dict[str, int]) -> None:
            seen.append(doc["version"])
            if len(seen) == 1:
                job.add(self.queue, {"id": 7, "version": 2})
                until(lambda: client.xlen(self.stream) == 2)
                raise KeyError

        job.add(self.queue, {"id": 7, "version": 1})
        worker = self.queue.start("g", Router(job.handle(handle)), backoff=[backoff])
        until(lambda: len(seen) == runs)
        worker.stop()
        worker.wait(PATIENCE)
        return seen

    def test_a_successor_overtakes_a_retry(self) -> None:
        self.assertEqual(self.versions(3600, 2), [1, 2])
        self.assertEqual(client.xpending(self.stream, "g")["pending"], 1)

    def test_keyorder_holds_the_successor_back(self) -> None:
        self.ask("XGROUP CREATE", "g", 0, "MKSTREAM", "KEYFIELD", "data.id", "KEYORDER", "yes")
        self.assertEqual(self.versions(0.1, 3), [1, 1, 2])
