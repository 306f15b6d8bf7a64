//go:build linux

package packaging

import (
	"fmt"
	"strings"

	"filippo.io/age"

	"github.com/streamd/streamd/tests/packaging/internal/box"
)

// restoreRelease installs from an encrypted backup, first on the old volumes, then on new ones with
// TLS. The restored release then loses the volume of its first pod.
func restoreRelease(s *kubeScene) {
	identity, err := age.GenerateHybridIdentity()
	if err != nil {
		s.Fatal(err)
	}
	target := "s3://backups/" + s.namespace
	s.run(`printf '[default]\naws_access_key_id=testuser\naws_secret_access_key=testsecret\n' >credentials
		kubectl create secret generic s3 --from-file=credentials
		echo "$1" >identity
		kubectl create secret generic streamd-identity --from-file=identity
		echo "$2" >restore.yaml
		tls_secret`, identity.String(), strings.Replace(s.manual("restore:"), "s3://backups/orders", target, 1))
	const endpoint = "http://" + box.Address + ":9000"
	const bucket = "--set s3.credentialsSecret=s3,s3.region=us-east-1,s3.endpoint=" + endpoint
	w := s.install(fmt.Sprintf("%s,shards=4,settings.backup-interval=1s,backup.target=%s,backup.recipients={%s}",
		bucket, target, identity.Recipient()))
	w.Check(s)
	entries := s.run("redis XRANGE $1 - +", w.Stream)
	s.until(`rm -rf probe
		STREAMD_BACKUP_CREDENTIALS_FILE=credentials STREAMD_BACKUP_REGION=us-east-1 STREAMD_BACKUP_ENDPOINT=$1 \
			streamd restore "$2" probe --identity identity --with-users | grep "1 key with $3 entries"`,
		endpoint, target, s.run("redis XLEN $1", w.Stream))

	const install = "helm install streamd packaging/helm/streamd -f restore.yaml " + bucket
	log := s.manual("kubectl logs")
	s.mentions("uninstall; "+install+" --wait", "Nothing is restored")
	s.mentions(log, "restored nothing")

	s.run("uninstall; kubectl delete pvc --all; " + install + ",replicas=4,tls.secret=tls")
	s.awaitNodes(4)
	s.mentions(log, "restored 1 key")
	s.mentions("redis --tls --cacert tls/ca.crt XRANGE "+w.Stream+" - +", entries)

	w = s.box.StartWriter(s, s.tlsService())
	s.run(`kubectl delete secret streamd-identity
		kubectl delete pvc data-streamd-0 --wait=false
		kubectl delete pod streamd-0`)
	s.until(log + " | grep 'restored nothing.*cluster remove streamd-0'")
	s.run(s.manual("cluster remove"))
	s.until("kubectl wait --for=condition=Ready pod streamd-0; in_pod 0 cluster rebalance")
	s.awaitNodes(4)
	w.Check(s)
}
