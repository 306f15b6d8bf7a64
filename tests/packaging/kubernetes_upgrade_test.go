//go:build linux

package packaging

import (
	"path/filepath"
	"strings"

	"github.com/streamd/streamd/tests/suite"
)

// upgradeRelease installs the chart and the image of a release. It rolls a failed upgrade back.
// Then it upgrades the chart while a pod is broken, and at last the image.
func upgradeRelease(s *kubeScene, from suite.Release) {
	archive := filepath.Join(s.TempDir(), "packaging.tar")
	must(s.T, "git", "-C", "../..", "archive", "-o", archive, from.Commit, "packaging")
	s.box.CopyFile(s, s.run("pwd")+"/packaging.tar", archive)
	s.run("mv packaging today; tar -xf packaging.tar")
	w := s.install("--set shards=2,storage.size=1.5Gi,settings.maxclients=777,image=" + imageOf(from))
	const identities = "kubectl get statefulsets,pvc,services -o jsonpath={..uid}"
	before := s.run(identities)

	s.run("rm -r packaging; mv today packaging; upgrade --set image=streamd:typo")
	s.awaitMissingImage("streamd-2")
	if from == release050 {
		s.run("helm rollback streamd --no-hooks")
	} else {
		s.run("helm rollback streamd")
	}
	s.awaitNodes(3)

	s.run("break_first_pod")
	if from == release050 {
		s.run(s.refuses("upgrade --set rollout.hold=4", advisedCommands))
	}
	repairFirstPod(s)
	s.run("helm rollback streamd 5") // today's jobs with the old image
	s.run("upgrade --set image=" + todaysImage)
	s.awaitNodes(3)
	s.mentions(identities, before)
	s.mentions("redis CONFIG GET maxclients", "777")
	s.awaitOneServer()
	w.Check(s)
}

// repairFirstPod undoes break_first_pod with new values, as the chart's error advises.
func repairFirstPod(s *kubeScene) {
	s.awaitUnready("streamd-0")
	checkPods := s.keepPods("streamd-{1,2}")
	s.run("kubectl create secret generic good-certs --from-file=certs")
	const repair = "upgrade --set nodeCertificates.secret=good-certs "
	s.mentions(repair+s.refuses(repair, `--set rollout.hold=\d+`), "delete pod streamd-0")
	s.refuses("upgrade", "streamd-0 is not ready")
	s.run("kubectl delete pod streamd-0")
	s.until("kubectl wait --for=condition=Ready pod streamd-{0..2}")
	checkPods()
	s.run("upgrade")
	s.awaitNodes(3)
	s.mentions("kubectl get pods -o jsonpath={..secretName}", "good-certs good-certs good-certs")
}

func upgradeBesideBrokenPod(s *kubeScene) {
	w := s.install("")
	s.run(s.manual("--set memory"))
	s.awaitNodes(3)
	s.run("break_first_pod")
	s.awaitUnready("streamd-0")

	checkPods := s.keepPods("streamd-{1,2}")
	s.refusesRollback("1", "streamd-0 is not ready")
	s.run("upgrade --set monitoring.prometheusOperator=true") // it restarts no pod
	const typo = "upgrade --set image=streamd:typo "
	force := s.refuses(typo, `--set rollout.force=\d+`)
	checkPods()
	w.Await(s)

	s.run(typo + force)
	s.awaitMissingImage("streamd-2")
	s.awaitUnready("streamd-1")
	s.run("helm rollback streamd")
	w.Await(s)
	s.until("kubectl wait --for=condition=Ready pod streamd-{1,2}")
	repairFirstPod(s)
	w.Check(s)
}

func rollBackImageAndTLS(s *kubeScene) {
	w := s.install("")
	checkPods := s.keepPods("streamd-{0,1}")
	for _, repair := range []string{s.manual("helm rollback"), "upgrade --set image=" + todaysImage} {
		s.run("upgrade --set image=streamd:typo")
		s.awaitMissingImage("streamd-2")
		w.Await(s)
		s.run(repair)
		s.awaitNodes(3)
	}
	checkPods()

	s.run("tls_secret; upgrade --set tls.secret=tls")
	w.SetTarget(s.tlsService())
	s.awaitNodes(3)
	w.Await(s)
	w.SetTarget(s.service("streamd"))
	s.run(s.manual("helm rollback"))
	s.awaitNodes(3)
	w.Check(s)
}

// rotatePassword follows the manual twice: before the nodes share their users, and after somebody
// has changed only the Secret.
func rotatePassword(s *kubeScene) {
	w := s.install("")
	rotate := func(old, firstSteps string) {
		s.run(firstSteps)
		s.awaitNodes(3)
		w.Await(s)
		s.run(`in_pod 0 status --json | jq -e '.notices == null and all(.findings[]; .check != "restart")'`)
		w.SetTarget(s.service("streamd"))
		s.mentions(s.manual("resetpass"), "OK")
		s.until(`for pod in streamd-{0..2}; do redis-cli -h $pod.streamd-nodes AUTH "$1" | grep WRONGPASS; done`, old)
		s.until(`in_pod 0 cluster status --json | jq -e 'all(.findings[]; .check != "password")'`)
	}
	rotate(s.run("password"), s.manual("old="))

	old := s.run("password")
	s.run(`kubectl patch secret streamd -p '{"stringData": {"password": "other"}}'; kubectl delete pod streamd-2`)
	s.awaitNodes(3)
	s.refuses("in_pod 2 status", "WRONGPASS")
	s.until(`curl -sS streamd-2.streamd-nodes:9121/metrics | grep -F 'streamd_findings{check="password"} 1'`)
	rotate(old, strings.Replace(s.manual("old="), "old=", "old="+old+" # ", 1))
	w.Check(s)
}
