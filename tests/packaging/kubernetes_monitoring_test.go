//go:build linux

package packaging

import (
	"fmt"
	"strings"
)

// monitorTwoReleases breaks a release beside a healthy one, under the chart's default metrics.
func monitorTwoReleases(s *kubeScene) {
	const monitored = "--set monitoring.prometheusOperator=true"
	w := s.install(monitored)
	s.run(`streamd cluster certs --dir other other-{0..2}
		kubectl create secret generic other --from-file=other
		helm install other packaging/helm/streamd --wait --set nodeCertificates.secret=other ` + monitored)
	s.run("start_prometheus")
	s.Cleanup(func() { s.run("systemctl stop k8s-prometheus") })
	s.until(s.manual("/streamd status") + " | grep machine")
	awaitAlert(s, "StreamdFinding", `check="machines"`)

	s.run(`redis XADD jobs 1500000000000 n 1
		redis XGROUP CREATE jobs nobody 0
		redis XGROUP CREATE jobs hanging 0
		redis XREADGROUP GROUP hanging ann STREAMS jobs '>'`)
	awaitAlert(s, "StreamdQueueStalled", "")
	awaitAlert(s, "StreamdQueueLate", "")
	panels := s.run(`jq -r '.panels[].targets // empty | map(.expr) | join(" or ")' packaging/monitoring/dashboard.json`)
	queries := strings.NewReplacer("$job", "streamd", "$instance", ".*", "$__rate_interval", "1m").Replace(panels)
	s.refuses("redis XADD jobs 0-0 n 0", "ERR") // for the panel of errors
	for query := range strings.SplitSeq(queries, "\n") {
		awaitSeries(s.T, s.box, query)
	}

	s.run("upgrade --set nodeSelector.disk=none,rollout.hold=2; kubectl delete pod streamd-{1,2}; discover")
	awaitAlert(s, "StreamdNoQuorum", "")
	s.run("kubectl delete pod streamd-0; discover")
	awaitAlert(s, "StreamdAbsent", "")
	awaitSeries(s.T, s.box, `absent(ALERTS{streamd_cluster="other",alertname=~"Streamd(Absent|NoQuorum|QueueLate)"})`)

	s.run("helm rollback streamd; kubectl delete pods -l app.kubernetes.io/instance=streamd")
	s.awaitNodes(3)
	w.Check(s)
}

// awaitAlert waits until an alert of the release streamd is pending or fires.
func awaitAlert(s *kubeScene, name, labels string) {
	s.Helper()
	awaitSeries(s.T, s.box,
		fmt.Sprintf(`ALERTS{alertname=%q,namespace=%q,streamd_cluster="streamd",%s}`, name, s.namespace, labels))
}
