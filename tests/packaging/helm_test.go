//go:build linux

package packaging

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"github.com/streamd/streamd/server/admin"
	"github.com/streamd/streamd/tests/s3test"
	"github.com/streamd/streamd/tests/suite"
)

const chart = "../../packaging/helm/streamd"

// TestHelm installs the chart, and scales it up and down under load. Then it restores the encrypted
// backup into a new release with TLS.
func TestHelm(t *testing.T) {
	suite.VeryLong(t, "it starts the API server of Kubernetes")
	needs(t, "ip", "git", "helm", "kubectl", "kube-apiserver", "etcd", "redis-cli")
	k := &kubelet{t: t, network: newNetwork(t), image: today(t)}
	startAPIServer(t, k.image)
	s3, certs := s3test.StartMinIO(t), t.TempDir()
	identity, err := age.GenerateHybridIdentity()
	ok(t, err)
	must(t, "bash", "-ec", `cd "$1"
		"$0" cluster certs --dir . streamd-{0..5} restored-{0..3} --server restored.default.svc
		rm ca.key
		secret() { kubectl create secret generic "$@"; }
		secret streamd-certs --from-file=.
		secret streamd --from-literal=password="$2"
		secret s3 --from-file=credentials="$3"
		secret identity --from-literal=identity="$4"
		secret tls --from-file=ca.crt --from-file=tls.crt=server.crt --from-file=tls.key=server.key`,
		k.image.program, certs, password, s3.CredentialsFile, identity.String())
	checkValues(t)

	bucket := "--set=s3.credentialsSecret=s3,s3.endpoint=" + k.network.publish(s3.Endpoint)
	k.helm("install", "streamd", chart, bucket, "--set=shards=8,settings.backup-interval=1s",
		fmt.Sprintf("--set=backup.target=%s,backup.recipients={%s}", s3.Target("orders"), identity.Recipient()))
	first := k.pods[0]
	p := produce(password, func() []string { return []string{first.address("6379")} })
	for _, replicas := range []int{6, 3, 6} {
		k.helm("upgrade", "streamd", chart, "--reuse-values", fmt.Sprint("--set=replicas=", replicas))
		k.wantSpread(replicas)
	}
	if out, err := first.command("/streamd", "cluster", "resize", "streamd-5").CombinedOutput(); exitCode(err) != 2 {
		t.Fatalf("a resize to one node: %v: %s", err, out)
	}
	k.loseMajority()
	k.helm("rollback", "streamd")
	k.wantSpread(3)
	p.check(t)

	t.Setenv("REDISCLI_AUTH", password)
	want := must(t, "redis-cli", "-h", first.ip, "XLEN", "orders")
	must(t, "helm", "uninstall", "streamd") // its processes stay, and upload the last writes
	k = &kubelet{t: t, network: k.network, image: k.image}
	k.helm("install", "restored", chart, bucket, "--set=replicas=4,tls.secret=tls,restore.identitySecret=identity",
		fmt.Sprintf("--set=restore.from=%s,restore.flags={--with-users,--until=%s}", s3.Target("orders"), time.Now().Format(time.RFC3339Nano)))
	k.pods[0].stop()
	k.startPod(k.pods[0]) // its init container must leave the data alone
	for _, c := range k.pods {
		until(t, c.name+" is ready", func() bool { return k.ready(c) })
		if got := must(t, "redis-cli", "--tls", "--cacert", certs+"/ca.crt", "-h", c.ip, "XLEN", "orders"); got != want {
			t.Errorf("%s has %s entries, want %s", c.name, got, want)
		}
	}
}

// loseMajority kills two nodes that share a shard, and starts them again. Meanwhile the first pod
// must stay in service for the other shards.
func (k *kubelet) loseMajority() {
	first, s := k.pods[0], k.status()
	var down []*container
	for _, r := range s.Shards[0].Replicas {
		for _, n := range s.Nodes {
			if n.ID == r.Node && n.Name != first.name && len(down) < 2 {
				down = append(down, k.pods[n.Name[len(n.Name)-1]-'0'])
				down[len(down)-1].kill()
			}
		}
	}
	until(k.t, "only the probe of the chart succeeds", func() bool {
		status, _ := first.probe("/readyz", "9121")
		return status != 200 && k.ready(first)
	})
	for _, c := range down {
		k.startPod(c)
	}
	until(k.t, "the cluster is whole again", first.healthy)
}

func (k *kubelet) status() (s admin.ClusterStatus) {
	out, err := k.pods[0].command("/streamd", "cluster", "status", "--json").Output()
	ok(k.t, err)
	ok(k.t, json.Unmarshal(out, &s))
	return s
}

// checkValues tries wrong values, and those that need the controllers of other projects.
func checkValues(t *testing.T) {
	for values, want := range map[string]string{
		"replica=4": "replica", "replicas=2": "minimum", "memory=512m": "memory",
		"replicas=7": "lacks streamd-6.crt", "backup.target=/backup": "target",
		"backup.target=s3://b/p": "s3.credentialsSecret", "tls.issuerRef.name=ca": "tls.secret",
	} {
		out, err := exec.Command("helm", "install", "streamd", chart, "--dry-run=server", "--set", values).CombinedOutput()
		if err == nil || !strings.Contains(string(out), want) {
			t.Errorf("%s: %v, want an error with %q:\n%s", values, err, want, out)
		}
	}
	const all = "zones=required,nodeCertificates.certManager=true,tls.secret=tls,tls.issuerRef.name=ca,monitoring.prometheusOperator=true"
	must(t, "bash", "-eo", "pipefail", "-c", `
		check() { kubectl apply --dry-run=server --warnings-as-errors -f "$1"; }
		helm template streamd "$0" --kube-version 1.35.0 --set "$1" -s templates/statefulset.yaml | check -
		check ../../packaging/kubernetes.yaml`, chart, all)
}

// publish makes a server on loopback reachable for the containers, and returns its URL for them.
func (n *network) publish(endpoint string) string {
	to, err := url.Parse(endpoint)
	ok(n.t, err)
	proxy := httptest.NewUnstartedServer(httputil.NewSingleHostReverseProxy(to))
	ok(n.t, proxy.Listener.Close())
	proxy.Listener, err = net.Listen("tcp", n.prefix+"1:0")
	ok(n.t, err)
	proxy.Start()
	n.t.Cleanup(proxy.Close)
	return proxy.URL
}

// wantSpread waits until the cluster has so many nodes, all with replicas, and each shard is in
// three zones.
func (k *kubelet) wantSpread(nodes int) {
	until(k.t, fmt.Sprint("the replicas are spread over ", nodes, " nodes"), func() bool {
		s := k.status()
		zoneOf, used, zones := map[string]string{}, map[string]bool{}, map[string]bool{}
		for _, n := range s.Nodes {
			zoneOf[n.ID] = n.Zone
		}
		for i, sh := range s.Shards {
			for _, r := range sh.Replicas {
				used[r.Node], zones[fmt.Sprint(i, zoneOf[r.Node])] = true, true
			}
		}
		return len(s.Nodes) == nodes && len(used) == nodes && len(zones) == 3*len(s.Shards)
	})
}
