//go:build linux

package packaging

import (
	"encoding/base64"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// kubelet stands in for the controllers and nodes of Kubernetes. It runs the StatefulSet and the
// jobs of the API server as containers.
type kubelet struct {
	t       *testing.T
	network *network
	image   *image
	pods    []*container // all that have a volume
	running int
	set     workload
}

// helm runs helm, and meanwhile does the work that helm waits for.
func (k *kubelet) helm(words ...string) {
	k.t.Helper()
	failed := make(chan error, 1)
	go func() {
		out, err := exec.CommandContext(k.t.Context(), "helm", words...).CombinedOutput()
		if err != nil || strings.Contains(string(out), "violate") {
			err = fmt.Errorf("helm %q: %v\n%s", words, err, out)
		}
		failed <- err
	}()
	for done := false; !done; k.reconcile() {
		select {
		case err := <-failed:
			ok(k.t, err)
			done = true
		case <-time.After(500 * time.Millisecond):
		}
	}
	for _, c := range k.pods[:k.running] {
		until(k.t, c.name+" is ready", func() bool { return k.ready(c) })
	}
}

func (k *kubelet) ready(c *container) bool {
	spec := k.set.Spec.Template.Spec.Containers[0]
	status, _ := c.probe(spec.ReadinessProbe.HTTPGet.Path, spec.port(k.t, spec.ReadinessProbe.HTTPGet.Port))
	return status == 200
}

// reconcile reads the jobs first, so that the StatefulSet is at least as new as they are.
func (k *kubelet) reconcile() {
	for _, w := range slices.Backward(get[struct{ Items []workload }](k.t, "jobs,statefulsets").Items) {
		if w.Kind == "StatefulSet" {
			k.set = w
			k.scale(w.Spec.Replicas)
		} else if w.Status.Succeeded == 0 {
			k.runJob(w)
		}
	}
}

func (k *kubelet) scale(replicas int) {
	for ; k.running > replicas; k.running-- {
		k.pods[k.running-1].kill()
	}
	for ; k.running < replicas; k.running++ {
		if k.running == len(k.pods) {
			k.pods = append(k.pods, k.network.add(fmt.Sprint(k.set.Metadata.Name, "-", k.running), nil))
		}
		k.startPod(k.pods[k.running])
	}
}

func (k *kubelet) startPod(c *container) {
	pod := k.set.Spec.Template.Spec
	c.call(c.name + "." + k.set.Spec.ServiceName)
	for _, spec := range pod.InitContainers {
		if c.start(k.prepare(c, pod, spec)); !k.succeeds(c) {
			k.t.Fatalf("the init container of %s has failed", c.name)
		}
	}
	c.start(k.prepare(c, pod, pod.Containers[0]))
}

func (k *kubelet) succeeds(c *container) bool {
	select {
	case <-c.cmd.Done:
	case <-time.After(3 * patience):
		k.t.Fatalf("%s does not end", c.name)
	}
	return c.cmd.ProcessState.Success()
}

func (k *kubelet) runJob(job workload) {
	pod, c := job.Spec.Template.Spec, k.network.add(job.Metadata.Name, nil)
	until(k.t, c.name+" succeeds", func() bool {
		c.start(k.prepare(c, pod, pod.Containers[0]))
		return k.succeeds(c)
	})
	must(k.t, "kubectl", "patch", "job", c.name, "--subresource=status", "--type=merge", "-p", fmt.Sprintf(
		`{"status": {"startTime": %q, "completionTime": %[1]q, "succeeded": 1, "conditions": [
			{"type": "SuccessCriteriaMet", "status": "True"}, {"type": "Complete", "status": "True"}]}}`,
		time.Now().Format(time.RFC3339)))
}

// prepare gives c the variables and volumes of a container, and returns the image with its arguments.
func (k *kubelet) prepare(c *container, pod podSpec, spec podContainer) *image {
	for _, mount := range spec.VolumeMounts {
		dir := filepath.Join(c.root, mount.MountPath)
		ok(k.t, os.MkdirAll(dir, 0o700))
		for _, v := range pod.Volumes {
			if v.Name == mount.Name && v.Secret.SecretName != "" {
				k.writeSecret(v.Secret.SecretName, dir)
			}
		}
		must(k.t, "chown", "-R", user, dir)
	}
	c.env = spec.environment(k.t, c.name, c.ip)
	im := *k.image
	im.entrypoint = slices.Clone(im.entrypoint)
	for _, arg := range spec.Args {
		im.entrypoint = append(im.entrypoint, expand(arg, c.env))
	}
	return &im
}

func (k *kubelet) writeSecret(name, dir string) {
	for file, text := range get[struct{ Data map[string]string }](k.t, "secret/"+name).Data {
		data, err := base64.StdEncoding.DecodeString(text)
		ok(k.t, err)
		ok(k.t, os.WriteFile(filepath.Join(dir, file), data, 0o440))
	}
}
