package pod

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/streamd/streamd/cmd/streamd/internal/cli"
)

const (
	// probeTimeout is that of the chart's readiness probe.
	probeTimeout = 5 * time.Second
	maxReplicas  = 1000
)

// revision describes a revision of a Helm release. The chart's template "streamd.revision" writes
// it.
type revision struct {
	Namespace    string
	Release      string
	Name         string // of the StatefulSet
	Replicas     int
	Template     string // a digest of the pods' template
	StorageBytes int64
	// ChangedByKubectl reports whether kubectl owns fields of the StatefulSet, which Helm 4 then
	// refuses to change.
	ChangedByKubectl bool
}

// Rollback is a `helm rollback`. Helm renders no templates for it, so its jobs compare the two
// revisions when they run.
type Rollback struct{ from, to revision }

// RollbackOf returns the rollback that this process is a job of, or nil. The chart describes it in
// variables, not in flags, because its jobs must also run with the image of release 0.5.0.
func RollbackOf(getenv func(string) string) (*Rollback, error) {
	from := getenv("HELM_ROLLBACK_FROM")
	if from == "" {
		return nil, nil
	}
	r := new(Rollback)
	if err := errors.Join(r.from.parse(from), r.to.parse(getenv("HELM_ROLLBACK_TO"))); err != nil {
		return nil, cli.Usagef("HELM_ROLLBACK_FROM or HELM_ROLLBACK_TO is not as the chart wrote it: %v. "+
			"Use helm upgrade with the old values", err)
	}
	return r, nil
}

func (r *revision) parse(text string) error {
	if err := json.Unmarshal([]byte(text), r); err != nil {
		return err
	}
	if r.Replicas < 1 || r.Replicas > maxReplicas {
		return fmt.Errorf("replicas is %d, not 1 to %d", r.Replicas, maxReplicas)
	}
	return nil
}

// Resizes reports whether the rollback changes the number of nodes.
func (r *Rollback) Resizes() bool { return r.from.Replicas != r.to.Replicas }

// Check returns a usage error if the rollback would harm the running pods. It passes if none
// answers.
func (r *Rollback) Check(ctx context.Context) error {
	ready := make([]bool, r.from.Replicas+1)
	var probes sync.WaitGroup
	for i := range ready {
		url := fmt.Sprintf("http://%s.%s-nodes:9121/readyz?scope=node", r.pod(i), r.from.Name)
		probes.Go(func() { ready[i] = isReady(ctx, url) })
	}
	probes.Wait()
	if err := r.check(ready); err != nil {
		return cli.Usagef("nothing was rolled back: %v. First run `kubectl -n %s delete secret -l "+
			"owner=helm,name=%s,status=pending-rollback`, or Helm treats this rollback as still in progress",
			err, r.from.Namespace, r.from.Release)
	}
	return ctx.Err()
}

func (r *Rollback) pod(ordinal int) string { return fmt.Sprintf("%s-%d", r.from.Name, ordinal) }

// check decides by the readiness of the pods, and of one more that should not exist.
func (r *Rollback) check(ready []bool) error {
	const advice = "Use helm upgrade with the values that you want"
	switch {
	case ready[r.from.Replicas]:
		return fmt.Errorf("%s runs, but the release has %d replicas. %s", r.pod(r.from.Replicas), r.from.Replicas, advice)
	case r.to.Replicas < r.from.Replicas && r.from.ChangedByKubectl:
		return errors.New("kubectl has changed the StatefulSet, so Helm may fail after it has removed nodes. " + advice)
	case r.to.StorageBytes != r.from.StorageBytes:
		return errors.New("that revision has a different storage.size, which Kubernetes refuses. " + advice)
	}
	// A StatefulSet replaces its pods from the last to the first, and ignores the state of the
	// pods that it has not reached yet.
	staying := ready[:min(r.from.Replicas, r.to.Replicas)]
	broken := slices.Index(staying, false)
	if r.from.Template != r.to.Template && broken >= 0 && slices.Contains(staying[broken:], true) {
		return fmt.Errorf("%s is not ready, and the rollback would stop healthy pods too, which may take "+
			"the majority. Repair that pod, or force the rollback with --no-hooks", r.pod(broken))
	}
	return nil
}

func isReady(ctx context.Context, url string) bool {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return false
	}
	client := http.Client{Timeout: probeTimeout, Transport: &http.Transport{DisableKeepAlives: true}} // no proxy
	response, err := client.Do(request)
	if err != nil {
		return false
	}
	_ = response.Body.Close() // only the status counts
	return response.StatusCode == http.StatusOK
}
