//go:build linux

package packaging

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// workload has the parts of a StatefulSet or a Job that these tests need. tests/manifests checks
// the whole of packaging/kubernetes.yaml.
type workload struct {
	Kind     string
	Metadata struct{ Name string }
	Status   struct{ Succeeded int }
	Spec     struct {
		ServiceName string `yaml:"serviceName"`
		Replicas    int
		Template    struct {
			Metadata struct{ Annotations map[string]string }
			Spec     podSpec
		}
	}
}

type podSpec struct {
	InitContainers []podContainer `yaml:"initContainers"`
	Containers     []podContainer
	Volumes        []struct {
		Name   string
		Secret struct {
			SecretName string `yaml:"secretName"`
		}
	}
}

type podContainer struct {
	Args         []string
	VolumeMounts []struct {
		Name      string
		MountPath string `yaml:"mountPath"`
	} `yaml:"volumeMounts"`
	Env []struct {
		Name, Value string
		ValueFrom   struct {
			FieldRef struct {
				FieldPath string `yaml:"fieldPath"`
			} `yaml:"fieldRef"`
			SecretKeyRef struct{ Name, Key string } `yaml:"secretKeyRef"`
		} `yaml:"valueFrom"`
	}
	Ports []struct {
		Name          string
		ContainerPort int `yaml:"containerPort"`
	}
	ReadinessProbe probe `yaml:"readinessProbe"`
	LivenessProbe  probe `yaml:"livenessProbe"`
}

type probe struct {
	HTTPGet struct{ Path, Port string } `yaml:"httpGet"`
}

func readStatefulSet(t *testing.T) *workload {
	t.Helper()
	text, err := os.ReadFile("../../packaging/kubernetes.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for d := yaml.NewDecoder(bytes.NewReader(text)); ; {
		s := &workload{}
		if err := d.Decode(s); errors.Is(err, io.EOF) {
			t.Fatal("there is no StatefulSet")
		} else if err != nil {
			t.Fatal(err)
		}
		if s.Kind == "StatefulSet" {
			return s
		}
	}
}

var reference = regexp.MustCompile(`\$\((\w+)\)`)

func expand(text string, env map[string]string) string {
	return reference.ReplaceAllStringFunc(text, func(word string) string { return env[word[2:len(word)-1]] })
}

// environment returns the environment that a kubelet gives a pod.
func (c *podContainer) environment(t *testing.T, pod, ip string) map[string]string {
	t.Helper()
	env := map[string]string{}
	for _, e := range c.Env {
		value := expand(e.Value, env)
		switch from := e.ValueFrom; {
		case from.FieldRef.FieldPath == "metadata.name":
			value = pod
		case from.FieldRef.FieldPath == "status.podIP":
			value = ip
		case from.FieldRef.FieldPath == "metadata.labels['topology.kubernetes.io/zone']":
			value = fmt.Sprint("zone-", pod[len(pod)-1]%3)
		case from.SecretKeyRef.Name == "streamd" && from.SecretKeyRef.Key == "password":
			value = password
		case from.FieldRef.FieldPath+from.SecretKeyRef.Name != "":
			t.Fatalf("%s comes from %+v", e.Name, from)
		}
		env[e.Name] = value
	}
	return env
}

func (c *podContainer) port(t *testing.T, name string) string {
	t.Helper()
	for _, p := range c.Ports {
		if p.Name == name {
			return fmt.Sprint(p.ContainerPort)
		}
	}
	t.Fatalf("there is no port %s", name)
	return ""
}

// TestKubernetes starts the pods of the manifests. It replaces them one after the other, as a
// rollout does, and each gets a new address. Then all pods end at once, and start again with new
// addresses.
func TestKubernetes(t *testing.T) {
	needs(t, "ip", "git")
	t.Parallel()
	set, n, im := readStatefulSet(t), newNetwork(t), today(t)
	spec := set.Spec.Template.Spec.Containers[0]
	var pods []*container
	names := []string{"cluster", "certs", "--dir", filepath.Join(t.TempDir(), "certs")}
	certs := names[len(names)-1]
	for i := range set.Spec.Replicas {
		pods = append(pods, n.add(fmt.Sprintf("streamd-%d", i), nil))
		names = append(names, pods[i].name)
	}
	if out, err := exec.Command(im.program, names...).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	run := func(c *container) {
		c.call(c.name + "." + set.Spec.ServiceName)
		c.env = spec.environment(t, c.name, c.ip)
		c.start(im)
	}
	for _, c := range pods {
		if out, err := exec.Command("bash", "-c", fmt.Sprintf("cp %s/* %s/certs && rm %s/certs/ca.key && chown -R %s %s/certs", certs, c.root, c.root, user, c.root)).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		run(c)
	}
	answers := func(c *container, p probe) bool {
		status, _ := c.probe(p.HTTPGet.Path, spec.port(t, p.HTTPGet.Port))
		return status == 200
	}
	ready := func(c *container) func() bool {
		return func() bool { return answers(c, spec.ReadinessProbe) }
	}
	for _, c := range pods {
		until(t, c.name+" is ready", ready(c))
		if !answers(c, spec.LivenessProbe) {
			t.Errorf("%s is not alive", c.name)
		}
		// A Prometheus that uses the annotations has no login.
		if status, body := c.probe("/metrics", set.Spec.Template.Metadata.Annotations["prometheus.io/port"]); status != 200 || !strings.Contains(body, "\nstreamd_ready 1\n") {
			t.Errorf("%s shows scrapers %d %s", c.name, status, body)
		}
	}
	p := produce(password, func() (list []string) {
		for _, c := range pods {
			list = append(list, c.address(spec.port(t, "redis")))
		}
		return list
	})
	for i := len(pods) - 1; i >= 0; i-- { // a StatefulSet begins with the last pod
		c := pods[i]
		log := c.stop()
		if !strings.Contains(log, "stopped") {
			t.Errorf("%s has not stopped cleanly:\n%s", c.name, log)
		}
		c.connect()
		run(c)
		until(t, c.name+" is ready again", ready(c))
	}
	for _, c := range pods {
		c.stop()
		c.connect()
	}
	for _, c := range pods {
		run(c)
	}
	for _, c := range pods {
		until(t, c.name+" is ready after all were away", ready(c))
	}
	p.check(t)
}
