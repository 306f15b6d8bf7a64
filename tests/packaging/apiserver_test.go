//go:build linux

package packaging

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

func ok(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func freePorts(t *testing.T) (ports [3]int) {
	for i := range ports {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		ok(t, err)
		defer func() { _ = l.Close() }() // at the end, so that all ports differ
		ports[i] = l.Addr().(*net.TCPAddr).Port
	}
	return ports
}

// startAPIServer starts Kubernetes without nodes and controllers on loopback, and points kubectl and
// helm at it. Pods must meet the restricted Pod Security Standard.
func startAPIServer(t *testing.T, im *image) {
	dir, ports := t.TempDir(), freePorts(t)
	must(t, im.program, "cluster", "certs", "--dir", dir, "--server", "127.0.0.1", "--client", "admin")
	for _, line := range []string{
		fmt.Sprintf(`etcd --listen-client-urls=http://127.0.0.1:%d --advertise-client-urls=http://127.0.0.1:%[1]d
			--listen-peer-urls=http://127.0.0.1:%d --unsafe-no-fsync`, ports[0], ports[1]),
		fmt.Sprintf(`kube-apiserver --etcd-servers=http://127.0.0.1:%d --secure-port=%d
			--bind-address=127.0.0.1 --advertise-address=127.0.0.1 --endpoint-reconciler-type=none
			--tls-cert-file=server.crt --tls-private-key-file=server.key --client-ca-file=ca.crt
			--service-account-issuer=test --service-account-key-file=server.crt
			--service-account-signing-key-file=server.key`, ports[0], ports[2]),
	} {
		words, log := strings.Fields(line), &strings.Builder{}
		cmd := exec.CommandContext(t.Context(), words[0], words[1:]...)
		cmd.Dir, cmd.Stderr = dir, log
		ok(t, cmd.Start())
		t.Cleanup(func() {
			if _ = cmd.Wait(); cmd.ProcessState.Exited() { // the test kills it
				t.Errorf("%s has ended:\n%s", words[0], log)
			}
		})
	}
	config := filepath.Join(dir, "kubeconfig")
	ok(t, os.WriteFile(config, fmt.Appendf(nil, `
current-context: test
contexts: [{name: test, context: {cluster: test, user: admin}}]
clusters: [{name: test, cluster: {server: "https://127.0.0.1:%d", certificate-authority: ca.crt}}]
users: [{name: admin, user: {client-certificate: admin.crt, client-key: admin.key}}]`, ports[2]), 0o600))
	t.Setenv("KUBECONFIG", config)
	t.Setenv("KUBECACHEDIR", dir)
	until(t, "the API server is ready", func() bool {
		return exec.Command("kubectl", "label", "namespace", "default", "pod-security.kubernetes.io/warn=restricted").Run() == nil
	})
}

// get returns the objects that `kubectl get` finds.
func get[T any](t *testing.T, what string) (result T) {
	t.Helper()
	ok(t, yaml.Unmarshal([]byte(must(t, "kubectl", "get", what, "-o", "json")), &result))
	return result
}
