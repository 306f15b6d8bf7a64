//go:build linux

package packaging

// advisedCommands matches the commands at the end of an error of the chart.
const advisedCommands = `(?m)(^  kubectl .*\n?)+`

func scaleWithHelm(s *kubeScene) {
	w := s.install("--set shards=8")
	checkPods := s.keepPods("streamd-{0..2}")
	s.refuses("upgrade --set replicas=7", "lacks streamd-6.crt")
	s.run(s.manual("replicas=6"))
	s.awaitNodes(6)
	s.refuses("in_pod 0 cluster resize streamd-5", "name all nodes that stay")
	s.refuses("upgrade --set replicas=3,tls.secret=tls", "change replicas first")
	s.run("upgrade --set replicas=3")
	s.awaitNodes(3)
	s.run("helm rollback streamd") // onto the volumes of removed nodes
	s.awaitNodes(6)
	checkPods()
	loseOneShard(s)
	s.awaitNodes(6)
	s.run("helm rollback streamd")
	s.awaitNodes(3)
	w.Check(s)
}

// loseOneShard freezes two nodes that share a shard for a while. The first pod must stay in service
// for the other shards.
func loseOneShard(s *kubeScene) {
	pods := s.run(`in_pod 0 cluster status --json | jq -r '([.shards[0].replicas[].node] - [.self])[:2] as $ids |
		.nodes[] | select(.id | IN($ids[])).name'`)
	const signal = `for id in $(kubectl get pods $2 -o jsonpath={..containerStatuses[0].containerID}); do
		ctr -n k8s.io task kill -s $1 ${id#*//}
	done`
	s.run(signal, "STOP", pods)
	s.until(`probe=$(kubectl get pod streamd-0 -o jsonpath={..readinessProbe.httpGet.path})
		curl -sS streamd-0.streamd-nodes:9121/readyz | grep 'not ready'
		curl -fsS "streamd-0.streamd-nodes:9121$probe"`)
	s.run(signal, "KILL", pods)
}

func scaleWithKubectl(s *kubeScene) {
	w := s.install("--set shards=4")
	s.run("kubectl scale statefulset streamd --replicas=4")
	s.until("kubectl wait --for=condition=Ready pod streamd-3")
	checkPods := s.keepPods("streamd-{0..3}")
	s.refusesRollback("1", "streamd-3 runs")
	s.run("upgrade " + s.refuses("upgrade", "--set replicas=4"))
	s.awaitNodes(4)

	// kubectl still owns the field, together with Helm.
	s.refusesRollback("1", "kubectl has changed")
	confirm := s.refuses("upgrade --set replicas=3", advisedCommands)
	checkPods()
	s.run(confirm)
	s.run("upgrade --set replicas=3")
	s.awaitNodes(3)

	s.run("kubectl scale statefulset streamd --replicas=4; in_pod 0 cluster resize streamd-{0..3}")
	s.awaitNodes(4)
	s.run(s.manual("cluster resize"))
	s.run("kubectl scale statefulset streamd --replicas=3; upgrade")
	s.awaitNodes(3)
	w.Check(s)
}

// enlargeVolumes follows the manual, and then the chart's error. The box's volumes are folders, so
// only their claims grow.
func enlargeVolumes(s *kubeScene) {
	w := s.install("")
	checkPods := s.keepPods("streamd-{0..2}")
	s.refuses("upgrade --set storage.size=10G", "cannot shrink")
	s.refuses("upgrade --set storage.className=fast", "cannot change their class")
	s.run("upgrade --set storage.size=10240Mi")
	const sizes = "kubectl get statefulsets,pvc -o jsonpath={..requests.storage}"
	s.run(s.manual("storage.size"))
	s.mentions(sizes, "20Gi 20Gi 20Gi 20Gi")

	s.run(s.refuses("upgrade --set storage.size=1Ti", advisedCommands))
	s.run("upgrade --set storage.size=1Ti")
	s.refusesRollback("2", "storage.size")
	s.run("upgrade")
	s.mentions(sizes, "1Ti 1Ti 1Ti 1Ti")
	s.awaitNodes(3)
	checkPods()
	w.Check(s)
}
