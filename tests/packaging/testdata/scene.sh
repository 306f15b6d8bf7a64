# The shell of a scene of TestKubernetes. It has the namespace $NAMESPACE, and a folder of its own.
mkdir -p "/scenes/$NAMESPACE"
cd "/scenes/$NAMESPACE"
export KUBECONFIG=$PWD/kubeconfig GOGC=400

# begin makes the namespace, a copy of the packaging, and new volumes.
begin() {
	cp /k8s/config kubeconfig
	cp -r /src/packaging .
	kubectl config set-context --current --namespace "$NAMESPACE"
	kubectl create namespace "$NAMESPACE"
	kubectl label namespace "$NAMESPACE" pod-security.kubernetes.io/enforce=restricted
	for name in "$NAMESPACE"-{1..10}; do
		install -d -m 700 "/k8s/volumes/$name/lost+found"
		cat <<END
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: $name}
spec:
  storageClassName: local
  capacity: {storage: 10Gi}
  accessModes: [ReadWriteOnce]
  local: {path: /k8s/volumes/$name}
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/os, operator: Exists}]}]}}
END
	done | kubectl create --validate=false -f -
}

# helm installs with small requests, because all scenes share one machine, and pulls no image.
helm() {
	if [ "$1" = install ]; then
		set -- "$@" --set cpu=10m,memory=256Mi,imagePullPolicy=Never
	fi
	command helm "$@"
}

upgrade() { helm upgrade streamd packaging/helm/streamd --reuse-values "$@"; }

# in_pod NUMBER ARGUMENT... runs streamd in a pod.
in_pod() { kubectl exec "streamd-$1" -c streamd -- /streamd "${@:2}"; }

# leader prints the pod that leads the first shard.
leader() { in_pod 0 cluster status --json | jq -er '.shards[0].leader as $id | .nodes[] | select(.id == $id).name'; }

password() { kubectl get secret streamd -o jsonpath='{.data.password}' | base64 -d; }

# The manual's redis-cli finds the Service as it would in a pod.
export LOCALDOMAIN=$NAMESPACE.svc.cluster.local
redis() { REDISCLI_AUTH=$(password) redis-cli -e -h streamd "$@"; }

# tls_secret makes the Secret "tls" for clients.
tls_secret() {
	streamd cluster certs --dir tls --server "streamd.$NAMESPACE.svc"
	kubectl create secret generic tls --from-file=tls/ca.crt,tls.crt=tls/server.crt,tls.key=tls/server.key
}

# break_first_pod restarts streamd-0 with a damaged key.
break_first_pod() {
	kubectl patch secret streamd-certs -p '{"stringData": {"streamd-0.key": "damaged"}}'
	kubectl delete pod streamd-0
}

# uninstall leaves the volumes.
uninstall() {
	helm uninstall streamd
	kubectl wait --for=delete --timeout=5m pod -l app.kubernetes.io/instance=streamd
}

# discover writes the targets that the Prometheus Operator would make of the PodMonitors.
discover() {
	kubectl get podmonitors,pods -o json | jq '.items as $all | [
		$all[] | select(.kind == "PodMonitor") | .spec as $monitor | $monitor.podMetricsEndpoints[] as $endpoint |
		$all[] | select(.status.podIP and .metadata.labels + $monitor.selector.matchLabels == .metadata.labels) | {
			targets: ["\(.status.podIP):\(.spec.containers[].ports[] | select(.name == $endpoint.port).containerPort)"],
			labels: ([
				(.metadata | {job: .labels[$monitor.jobLabel], namespace, pod: .name}),
				($endpoint.relabelings[] | {(.targetLabel): .replacement})
			] | add)
		}]' >targets.new
	mv targets.new targets.json
}

# start_prometheus evaluates the PrometheusRules.
start_prometheus() {
	kubectl get prometheusrules -o json | jq '{groups: [.items[] | .spec.groups[] + {name: .metadata.name}]}' >rules.yml
	cat >prometheus.yml <<END
global: {scrape_interval: 3s, evaluation_interval: 3s}
rule_files: [rules.yml]
scrape_configs: [{job_name: pods, file_sd_configs: [{files: [targets.json]}]}]
END
	promtool check rules rules.yml
	discover
	systemd-run -q -u k8s-prometheus --collect --same-dir prometheus --config.file prometheus.yml \
		--storage.tsdb.path metrics --web.listen-address 127.0.0.1:9090
}

# describe shows the state of a scene that has failed.
describe() {
	kubectl get pods,jobs,pvc -o wide
	kubectl events --types Warning | tail
	for pod in $(kubectl get pods -o name); do
		kubectl logs "$pod" --all-containers --prefix --tail 5 || true
	done
}
