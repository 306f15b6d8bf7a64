// Package manifests checks the Kubernetes manifests with the parser of Kubernetes. It has its own
// module, so that streamd's module does not depend on those packages.
package manifests

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"os"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/util/yaml"
	strict "sigs.k8s.io/yaml"
)

// TestKubernetes: each manifest is valid for its kind, and has no unknown field.
func TestKubernetes(t *testing.T) {
	text, err := os.ReadFile("../../packaging/kubernetes.yaml")
	if err != nil {
		t.Fatal(err)
	}
	kinds := map[string]func() any{
		"Service": func() any { return &corev1.Service{} }, "StatefulSet": func() any { return &appsv1.StatefulSet{} },
		"PodDisruptionBudget": func() any { return &policyv1.PodDisruptionBudget{} },
	}
	found := map[string]int{}
	for r := yaml.NewYAMLReader(bufio.NewReader(bytes.NewReader(text))); ; {
		document, err := r.Read()
		if errors.Is(err, io.EOF) {
			break
		}
		var head struct{ Kind string }
		if err == nil {
			err = strict.Unmarshal(document, &head)
		}
		if err != nil {
			t.Fatal(err)
		}
		make := kinds[head.Kind]
		if make == nil {
			t.Fatalf("this test does not know a %s", head.Kind)
		}
		found[head.Kind]++
		if err := strict.UnmarshalStrict(document, make()); err != nil {
			t.Errorf("%s: %v", head.Kind, err)
		}
	}
	if len(found) != len(kinds) {
		t.Errorf("there is %v", found)
	}
}
