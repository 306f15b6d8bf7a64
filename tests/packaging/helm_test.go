//go:build linux

package packaging

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/streamd/streamd/tests/suite"
)

const chart = "../../packaging/helm/streamd"

func helmTemplate(chart string, flags ...string) *exec.Cmd {
	return exec.Command("helm", append([]string{"template", "orders", chart, "--namespace=shop"}, flags...)...)
}

func render(t *testing.T, chart string, flags ...string) string {
	t.Helper()
	var log strings.Builder
	cmd := helmTemplate(chart, flags...)
	cmd.Stderr = &log
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, &log)
	}
	return string(out)
}

func TestChartRefusesValues(t *testing.T) {
	needsParser(t, "helm")
	t.Parallel()
	for values, want := range map[string]string{
		"replica=4":                            "replica",
		"replicas=2":                           "minimum",
		"memory=512m":                          "memory",
		"backup.target=/backup":                "target",
		"backup.target=s3://b/p":               "s3.credentialsSecret",
		"tls.issuerRef.name=ca":                "tls.secret",
		"settings.standalone-port=6379":        "which the chart uses",
		"rollout.force=true":                   "force",
		"affinity.antiAffinity.a=b":            "antiAffinity",
		"fullnameOverride=My.Broker":           "fullnameOverride",
		`podLabels.app\.kubernetes\.io/name=a`: "podLabels cannot set",
	} {
		out, err := helmTemplate(chart, "--set", values).CombinedOutput()
		if err == nil || !strings.Contains(string(out), want) {
			t.Errorf("%s: %v, want an error with %q:\n%s", values, err, want, out)
		}
	}
}

// TestChartStandalonePort: the Service, the pod and the settings of both containers agree.
func TestChartStandalonePort(t *testing.T) {
	needsParser(t, "helm")
	t.Parallel()
	port := regexp.MustCompile(`standalone, port: (\d+)|(\d+)\s+name: standalone|STANDALONE_PORT\s+value: "([1-9]\d*)`)
	for flag, want := range map[string]string{
		"--set=settings=null":                                        "6380",
		"--set=tls.secret=tls,settings.maxclients=6380":              "6380",
		"--set-json=settings.standalone-port=7000":                   "7000",
		"--set=settings.standalone-port=0":                           "",
		"--set-json=settings.tls-port=6380":                          "",
		"--set-string=settings.sentinel-port=6380":                   "",
		"--set=settings.tls-port=6380,settings.standalone-port=7000": "7000",
	} {
		var got []string
		for _, match := range port.FindAllStringSubmatch(render(t, chart, flag), -1) {
			got = append(got, strings.Join(match[1:], ""))
		}
		if strings.Join(got, "") != strings.Repeat(want, 4) {
			t.Errorf("%s: the ports are %q, want %q in four places", flag, got, want)
		}
	}
}

// TestChartNamesAreUnique: kustomize refuses two objects of the same kind and name, also hooks.
func TestChartNamesAreUnique(t *testing.T) {
	needsParser(t, "helm")
	t.Parallel()
	// This copy believes that six nodes run, as a post-renderer sees it during an upgrade.
	shrinking := filepath.Join(t.TempDir(), "streamd")
	must(t, "cp", "-rL", chart, shrinking)
	must(t, "sed", "-i", `s/"replicas" 3 $set/"replicas" 6 $set/`, shrinking+"/templates/_live.tpl")
	all := "--set=replicas=5,nodeCertificates.certManager=true,tls.secret=tls,tls.issuerRef.name=ca," +
		"monitoring.prometheusOperator=true"
	for jobs, manifests := range map[int]string{2: render(t, chart), 3: render(t, chart, all), 4: render(t, shrinking, all)} {
		if got := strings.Count(manifests, "\nkind: Job\n"); got != jobs {
			t.Errorf("%d jobs, want %d", got, jobs)
		}
		seen := map[string]bool{}
		for document := range strings.SplitSeq(manifests, "\n---\n") {
			var object struct {
				Kind     string
				Metadata struct{ Name string }
			}
			if err := yaml.Unmarshal([]byte(document), &object); err != nil {
				t.Fatal(err)
			}
			id := object.Kind + " " + object.Metadata.Name
			if seen[id] {
				t.Errorf("with %d jobs, %s comes twice", jobs, id)
			}
			seen[id] = true
		}
	}
}

// TestChartRestarts checks which values change the digest by which the chart foresees a rollout.
func TestChartRestarts(t *testing.T) {
	needsParser(t, "helm")
	t.Parallel()
	digest := regexp.MustCompile(`streamd/template: .+`)
	before := digest.FindString(render(t, chart))
	for values, want := range map[string]bool{
		"replicas=5,storage.size=1Ti,rollout.force=1,monitoring.prometheusOperator=true": false,

		"image=other":           true,
		"podAnnotations.a=b":    true,
		"settings.maxclients=9": true,
	} {
		if got := digest.FindString(render(t, chart, "--set", values)) != before; got != want {
			t.Errorf("%s restarts the pods: %t, want %t", values, got, want)
		}
	}
}

// TestChartWithReleasedValues renders as --reuse-values does, with the defaults of releases.
func TestChartWithReleasedValues(t *testing.T) {
	needsParser(t, "helm")
	t.Parallel()
	for _, r := range []suite.Release{release050, lastRelease} {
		if err := r.Missing(); err != nil {
			suite.Missing(t, err.Error())
		}
		mixed := filepath.Join(t.TempDir(), "streamd")
		must(t, "cp", "-rL", chart, mixed)
		values := releasedFile(t, r, "packaging/helm/streamd/values.yaml")
		if err := os.WriteFile(filepath.Join(mixed, "values.yaml"), []byte(values), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := render(t, mixed, "--is-upgrade"); got != render(t, chart, "--is-upgrade") {
			t.Errorf("the defaults of %s give other manifests than today's:\n%s", r.Version, got)
		}
	}
}

func TestSubchart(t *testing.T) {
	needsParser(t, "helm")
	t.Parallel()
	parent := filepath.Join(t.TempDir(), "shop")
	must(t, "cp", "-r", "testdata/shop", parent)
	must(t, "helm", "package", chart, "-d", filepath.Join(parent, "charts"))
	all := render(t, parent, "--set=broker.nodeCertificates.certManager=true,broker.podLabels.team=sales",
		"--set=broker.tls.secret=tls,broker.tls.issuerRef.name=ca")
	for text, want := range map[string]int{
		": orders":    1, // the release's name is only that of the parent's Service
		"orders-":     0,
		`"orders"`:    0,
		"team: sales": 1,
		`absent(streamd_ready{namespace="shop",streamd_cluster="streamd",job!=""})`: 1,
	} {
		if got := strings.Count(all, text); got != want {
			t.Errorf("%q occurs %d times, want %d", text, got, want)
		}
	}
	if off := render(t, parent, "--set=broker.enabled=false"); strings.Contains(off, "streamd") {
		t.Errorf("a disabled subchart renders:\n%s", off)
	}
}
