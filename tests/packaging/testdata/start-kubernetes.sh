# Starts Kubernetes with one node in a box, and MinIO. $1 is IPv4 or IPv6; pods and services get only
# addresses of that family. $2 has the feature gates of the controllers.
[ "$(hostname)" = box ]
mkdir -p /k8s/{cni,s3/backups}
cd /k8s
if [ "$1" = IPv6 ]; then
	ip=fd77::1 host=[fd77::1] pods=fd78::/64 services=fd79::/112 anywhere=::/0
	ip address add $ip/64 dev node nodad
else
	ip=10.77.0.1 host=10.77.0.1 pods=10.78.0.0/24 services=10.79.0.0/24 anywhere=0.0.0.0/0
fi
ip route add $services dev node

# start PROGRAM ARGUMENT... runs a program as the unit k8s-PROGRAM.
start() {
	systemd-run -q -u "k8s-$1" -p Delegate=yes -p Restart=on-failure -p RestartSec=3 \
		-p EnvironmentFile=/k8s/environment --same-dir "$@"
}
cat >environment <<END
HOME=/root
GOGC=400
MINIO_UPDATE=off
MINIO_BROWSER=off
MINIO_ROOT_USER=testuser
MINIO_ROOT_PASSWORD=testsecret
END

openssl genrsa -out accounts.key 2048
echo test,admin,1,system:masters >tokens
cat >config <<END
apiVersion: v1
kind: Config
current-context: box
contexts: [{name: box, context: {cluster: box, user: admin}}]
users: [{name: admin, user: {token: test}}]
clusters: [{name: box, cluster: {server: "https://$host:6443", certificate-authority: /k8s/apiserver.crt}}]
END
chmod 600 config
export KUBECONFIG=/k8s/config
start etcd --unsafe-no-fsync
start kube-apiserver --etcd-servers http://127.0.0.1:2379 --cert-dir /k8s \
	--bind-address $ip --advertise-address $ip --service-cluster-ip-range $services \
	--token-auth-file tokens --authorization-mode RBAC --kubelet-preferred-address-types InternalIP \
	--service-account-issuer box --service-account-key-file accounts.key \
	--service-account-signing-key-file accounts.key
start minio server s3 --address "$host:9000"

cat >cni/pods.conflist <<END
{"cniVersion": "1.0.0", "name": "pods", "plugins": [
  {"type": "ptp", "ipam": {"type": "host-local", "subnet": "$pods", "routes": [{"dst": "$anywhere"}]}}]}
END
cat >containerd.toml <<END
version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/pause:1"
disable_cgroup = true
disable_apparmor = true
disable_hugetlb_controller = true
restrict_oom_score_adj = true
cni = {bin_dir = "/usr/lib/cni", conf_dir = "/k8s/cni"}
END
start containerd -c containerd.toml
until kubectl get --raw /readyz &>/dev/null; do sleep 2; done

cat >kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
featureGates: {KubeletInUserNamespace: true, KubeletCrashLoopBackOffMax: true}
crashLoopBackOff: {maxContainerRestartPeriod: 20s}
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
cgroupDriver: cgroupfs
cgroupsPerQOS: false
enforceNodeAllocatable: []
failSwapOn: false
localStorageCapacityIsolation: false
imageGCHighThresholdPercent: 100
evictionHard: {nodefs.available: "0%"}
clusterDNS: ["$ip"]
clusterDomain: cluster.local
END
# CoreDNS forwards nothing.
cat >Corefile <<END
. {
	bind $ip
	kubernetes cluster.local {
		kubeconfig /k8s/config box
	}
}
END
start coredns
start kube-controller-manager --kubeconfig config --leader-elect=false --secure-port 0 --feature-gates "$2" \
	--node-monitor-grace-period 10m --pvclaimbinder-sync-period 3s --kube-api-qps 100
start kube-scheduler --kubeconfig config --leader-elect=false --secure-port 0
start kubelet --kubeconfig config --config kubelet.yaml --node-ip $ip
# With these zeros, kube-proxy leaves the kernel's settings alone.
start kube-proxy --kubeconfig config --proxy-mode nftables --bind-address $ip --cluster-cidr $pods \
	--conntrack-max-per-core 0 --conntrack-tcp-timeout-established 0 --conntrack-tcp-timeout-close-wait 0

kubectl create -f - <<END
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: local, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}
provisioner: kubernetes.io/no-provisioner
allowVolumeExpansion: true
END
kubectl create priorityclass high --value 1000 --preemption-policy Never
# The API server stores the objects of the Prometheus Operator, which itself does not run.
for kind in PodMonitor PrometheusRule; do
	kubectl create -f - <<END
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: ${kind,,}s.monitoring.coreos.com}
spec:
  group: monitoring.coreos.com
  scope: Namespaced
  names: {kind: $kind, plural: ${kind,,}s}
  versions:
    - name: v1
      served: true
      storage: true
      schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
END
done
until kubectl wait --for=condition=Ready node/box &>/dev/null; do sleep 2; done
