package account

// knownFailures has, by scene, the faults that today's program may show. Any other fault fails the
// test, and so does a listed scene that keeps passing.
var knownFailures = map[string][]fault{
	// Some scripts of a transaction run, and the others get OOM. So accepted flows lack children.
	"flows-maxmemory": {lostJobs},
	"flows-container": {lostJobs},

	// The script that finishes a job is undone, while workers still get jobs.
	"bullmq-results-container": {repeatedJobs, failedJobs},

	// The reads of a transaction get OOM, while its deletions run. Or the server is killed while it
	// sends the reply.
	"batches-container": {lostJobs, killed, fewFinished},

	// The server counts live bytes, so holes get it killed before it refuses a producer. Scripts
	// fail before that. A replay can make the same holes again, and a cluster can stop taking writes.
	"loop-holes":          {killed, fewFinished},
	"bullmq-holes":        {killed, fewFinished, repeatedJobs, failedJobs},
	"workers-holes-nodes": {killed, fewFinished},

	// Celery pops a job before it records it. If that write gets OOM, the job is lost and the worker
	// ends, as with Redis.
	"celery-maxmemory":         {lostJobs, repeatedJobs, fewFinished},
	"celery-results-container": {lostJobs, repeatedJobs, failedJobs, fewFinished},
}
