//go:build linux

package packaging

import (
	"sync"
	"testing"

	"github.com/streamd/streamd/tests/packaging/internal/box"
)

// concurrentScenes does not follow -parallel, because a scene mostly waits.
const concurrentScenes = 4

// startKubernetes boots a box with Kubernetes and our images. See testdata/start-kubernetes.sh.
func startKubernetes(t *testing.T, family, featureGates string) *box.Box {
	b := startBox(t, "etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet",
		"kube-proxy", "kubectl", "helm", "coredns", "minio")
	if b.Reused {
		return b
	}
	buildTodaysImage(t, b)
	buildReleaseImage(t, b, lastRelease)
	buildReleaseImage(t, b, release050)
	b.CopyFile(t, "/usr/local/bin/streamd", built(t, todaysProgram))
	b.Run(t, "chmod +x /usr/local/bin/streamd")
	b.Run(t, ". /src/tests/packaging/testdata/start-kubernetes.sh", family, featureGates)
	for _, image := range []string{box.PauseImage, todaysImage, lastReleaseImage, imageOf(release050)} {
		b.Run(t, "podman save -q $1 | ctr -n k8s.io images import -", image)
	}
	return b
}

// TestKubernetes runs the chart and the commands of docs/kubernetes.md under a real kubelet, while
// a client writes. -run 'TestKubernetes$/NAME' runs one scene.
func TestKubernetes(t *testing.T) {
	t.Parallel()
	b := startKubernetes(t, "IPv4", "MaxUnavailableStatefulSet=false")
	var running sync.WaitGroup
	slots := make(chan struct{}, concurrentScenes)
	for _, scene := range []struct {
		name string
		play func(*kubeScene)
	}{
		{"last-release", func(s *kubeScene) { upgradeRelease(s, lastRelease) }},
		{"first-chart", func(s *kubeScene) { upgradeRelease(s, release050) }},
		{"broken-pod", upgradeBesideBrokenPod},
		{"rollback", rollBackImageAndTLS},
		{"one-address", useOneAddress},
		{"scale", scaleWithHelm},
		{"restore", restoreRelease},
		{"kubectl-scale", scaleWithKubectl},
		{"password", rotatePassword},
		{"monitoring", monitorTwoReleases},
		{"manifests", applyManifests},
		{"storage", enlargeVolumes},
		{"subchart", installSubchart},
	} {
		slots <- struct{}{}
		running.Go(func() {
			defer func() { <-slots }()
			t.Run(scene.name, func(t *testing.T) { scene.play(newKubeScene(t, b, scene.name)) })
		})
	}
	running.Wait()
}

// TestKubernetesIPv6 needs a Kubernetes of its own, which therefore also tries the feature gate
// that the manual names.
func TestKubernetesIPv6(t *testing.T) {
	t.Parallel()
	s := newKubeScene(t, startKubernetes(t, "IPv6", "MaxUnavailableStatefulSet=true"), "ipv6")
	w := s.install("--set shards=4")
	s.mentions("kubectl get pod streamd-0 -o jsonpath={.status.podIPs}", `[{"ip":"fd78::`)
	s.run("upgrade --set replicas=4")
	s.awaitNodes(4)
	s.run("helm rollback streamd")
	s.awaitNodes(3)
	s.run("kubectl delete pod streamd-1")
	s.awaitNodes(3)

	s.run("break_first_pod")
	s.awaitUnready("streamd-0")
	checkPods := s.keepPods("streamd-{1,2}")
	s.run("kubectl rollout restart statefulset/streamd")
	checkPods()
	repairFirstPod(s)
	w.Check(s)
}

// applyManifests follows the first lines of kubernetes.yaml, and rolls out a new image. Then all
// pods start again at once, with new addresses.
func applyManifests(s *kubeScene) {
	s.run(`sed -i "s/cpu: 500m, memory: 1Gi/cpu: 10m/; s,^\( *\)image: streamd,\1image: $1\n\1imagePullPolicy: Never," \
			packaging/kubernetes.yaml
		eval "$(sed -n 's/^#   //p' packaging/kubernetes.yaml)"`, lastReleaseImage)
	s.awaitNodes(3)
	w := s.box.StartWriter(s, s.service("streamd"))
	s.run(`sed -i "s,$1,$2," packaging/kubernetes.yaml`, lastReleaseImage, todaysImage)
	s.run(s.manual("kubectl apply"))
	s.awaitNodes(3)
	s.run("kubectl delete pods --all")
	s.awaitNodes(3)
	s.awaitOneServer()
	s.until(`address=$(kubectl get pod streamd-0 -o jsonpath='{.status.podIP}:{.metadata.annotations.prometheus\.io/port}')
		curl -sS "$address/metrics" | grep -F 'streamd_findings{check="machines"} 1'`)

	s.run("break_first_pod")
	s.awaitUnready("streamd-0")
	s.refuses(s.manual("kubectl apply"), "timed out")
	w.Check(s)
}

// installSubchart installs the chart under a parent whose own Service has the release's name.
func installSubchart(s *kubeScene) {
	s.run(`helm() { :; }` + "\n" + s.manual("helm install")) // only the Secrets
	s.run(`cp -r /src/tests/packaging/testdata/shop .
		helm package packaging/helm/streamd -d shop/charts
		command helm install shop ./shop`)
	s.awaitNodes(4)
	w := s.box.StartWriter(s, s.service("streamd"))
	s.mentions("kubectl get pod streamd-0 -o jsonpath='{.spec.priority} {.metadata.labels.team} {.spec.affinity..key}'",
		"1000 orders kubernetes.io/os")
	s.mentions("in_pod 0 cluster nodes", "zone-a")
	w.Check(s)
	// These values need cert-manager and three zones, so only the API server sees them.
	s.run(`helm template other packaging/helm/streamd --kube-version 1.35.0 -s templates/statefulset.yaml \
		--set zones=required,nodeCertificates.certManager=true | kubectl apply --dry-run=server --warnings-as-errors -f -`)
	s.run("helm uninstall shop; kubectl delete configmap streamd-finished-revision")
	s.mentions("kubectl get configmaps,jobs,statefulsets -l app.kubernetes.io/name=streamd", "No resources found")
}
