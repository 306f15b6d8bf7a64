package account

import "time"

// scene is an application at a limit.
type scene struct {
	name string
	inCI bool

	limit   limit
	mib     int
	cluster bool
	flags   []string

	newApp      func(*rig) application
	jobBytes    int
	resultBytes int // of each job's result, which stays in the server
	flowJobs    int // a parent and its children
	batchJobs   int
	mixed       bool // some jobs have a delay, and some a priority

	lateWorkers bool          // the workers start when the server is full
	runsAtLimit int           // calls of handlers while the producer keeps the server full
	stall       time.Duration // in place of defaultStall

	// The minimums lie about a fifth below what a server reaches that does its work.
	minEarly   int // jobs that finish before room is given
	minHistory int
	maxTwice   int
}

// maxStops is how often workers may stop for their results. They go on if a few more jobs fit.
const maxStops = 2

var scenes = []scene{
	{
		name:  "flows-maxmemory",
		limit: maxmemory, mib: 8,
		newApp: newBullMQ, jobBytes: 4000, flowJobs: 10, runsAtLimit: 600,
		minEarly: 1500,
	},
	{
		name: "flows-container", inCI: true,
		limit: container, mib: 128,
		newApp: newBullMQ, jobBytes: 50_000, flowJobs: 10, runsAtLimit: 600,
		minEarly: 1700,
	},
	{
		name:  "bullmq-results-maxmemory",
		limit: maxmemory, mib: 64,
		newApp: newBullMQ, jobBytes: 50_000, resultBytes: 5000, runsAtLimit: 500,
		minEarly: 900, minHistory: 900,
	},
	{
		name:  "bullmq-results-container",
		limit: container, mib: 256,
		newApp: newBullMQ, jobBytes: 50_000, resultBytes: 5000, runsAtLimit: 500, stall: 130 * time.Second,
		minEarly: 1700, minHistory: 2800, maxTwice: slots,
	},
	{
		name:  "bullmq-mixed-container",
		limit: container, mib: 256,
		newApp: newBullMQ, jobBytes: 50_000, resultBytes: 5000, mixed: true, runsAtLimit: 500, stall: 130 * time.Second,
		minEarly: 1700, minHistory: 2800, maxTwice: maxStops * slots,
	},
	{
		name:  "bullmq-holes",
		limit: holes, mib: 256,
		newApp: newBullMQ, jobBytes: 20_000, runsAtLimit: 1000,
		minEarly: 4500,
	},
	{
		name:  "bullmq-container-nodes",
		limit: container, mib: 256, cluster: true,
		newApp: newBullMQ, jobBytes: 50_000, runsAtLimit: 1000,
		minEarly: 3500,
	},
	{
		name:  "celery-maxmemory",
		limit: maxmemory, mib: 32,
		newApp: newCelery, jobBytes: 40_000, runsAtLimit: 300,
		minEarly: 700,
	},
	{
		name: "celery-container", inCI: true,
		limit: container, mib: 128,
		newApp: newCelery, jobBytes: 40_000, runsAtLimit: 300, lateWorkers: true,
		minEarly: 1500,
	},
	{
		name:  "celery-results-container",
		limit: container, mib: 128,
		newApp: newCelery, jobBytes: 40_000, resultBytes: 80_000, runsAtLimit: 300,
		minEarly: 700, minHistory: 1300,
	},
	{
		name: "workers-container", inCI: true,
		limit: container, mib: 128,
		newApp: newOurWorkers, jobBytes: 20_000, runsAtLimit: 1000, lateWorkers: true,
		minEarly: 4600, minHistory: 2500,
	},
	{
		name:  "workers-holes-nodes",
		limit: holes, mib: 256, cluster: true,
		newApp: newOurWorkers, jobBytes: 20_000, runsAtLimit: 3000,
		minEarly: 6000, minHistory: 3400,
	},
	{
		name:  "workers-disk",
		limit: disk, mib: 200,
		newApp: newOurWorkers, jobBytes: 20_000, runsAtLimit: 3000,
		minEarly: 7300, minHistory: 7300,
	},
	{
		name:  "workers-disk-nodes",
		limit: disk, mib: 400, cluster: true, flags: []string{"--stream-memory", "auto"},
		newApp: newOurWorkers, jobBytes: 20_000, runsAtLimit: 3000, lateWorkers: true,
		minEarly: 9000, minHistory: 6800,
	},
	{
		name:  "loop-maxmemory",
		limit: maxmemory, mib: 32,
		newApp: newReadLoop, jobBytes: 2000, runsAtLimit: 10_000,
		minEarly: 20_000,
	},
	{
		name:  "loop-holes",
		limit: holes, mib: 512,
		newApp: newReadLoop, jobBytes: 10_000, runsAtLimit: 10_000,
		minEarly: 25_000,
	},
	{
		name:  "batches-container",
		limit: container, mib: 512,
		newApp: newBatches, jobBytes: 4096, batchJobs: 16_000, runsAtLimit: 6, lateWorkers: true,
		minEarly: 135_000,
	},
}
