//go:build !linux

package bench

import (
	"context"
	"errors"
)

// Suite needs Linux: it starts servers and reads what they cost from /proc.
func Suite(context.Context, Options) (Report, error) {
	return Report{}, errors.New("the suite runs on Linux only")
}

// Serve needs Linux for the same reasons.
func (Floor) Serve() error { return errors.New("this runs on Linux only") }

// Scale needs Linux for the same reasons.
func Scale(context.Context, ScaleOptions) (ScaleReport, error) {
	return ScaleReport{}, errors.New("scale runs on Linux only")
}

// Cluster needs Linux for the same reasons.
func Cluster(context.Context, ClusterOptions) (ClusterReport, error) {
	return ClusterReport{}, errors.New("the bench of a cluster runs on Linux only")
}

// Summary needs Linux for the same reasons.
func Summary(context.Context, Options) (SummaryReport, error) {
	return SummaryReport{}, errors.New("the summary runs on Linux only")
}

// Backlog needs Linux for the same reasons.
func Backlog(context.Context, BacklogOptions) (BacklogReport, error) {
	return BacklogReport{}, errors.New("the bench of a backlog runs on Linux only")
}

// Writes needs Linux for the same reasons.
func Writes(ctx context.Context, o Options) (Report, error) { return Suite(ctx, o) }
