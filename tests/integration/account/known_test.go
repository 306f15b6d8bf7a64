package account

// knownFailures has, by scene, the faults that today's program may show. Any other fault fails the
// test, and so does a listed scene that keeps passing.
var knownFailures = map[string][]fault{
	// Celery pops a job before it records it. If that write gets OOM, the job is lost and the worker
	// ends, as with Redis.
	"celery-maxmemory":         {lostJobs, repeatedJobs, fewFinished},
	"celery-results-container": {lostJobs, repeatedJobs, failedJobs, fewFinished},

	// Holes refuse no producer, see docs/internals/decisions/0020-budgets.md. Unless a snapshot has
	// followed the deletions, each start is killed too.
	"bullmq-holes":        {killed, fewFinished, repeatedJobs},
	"workers-holes-nodes": {killed},
	"loop-holes":          {killed, fewFinished},
}
