package http

import (
	"net/http"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"

	"github.com/streamd/streamd/server/executor"
)

// kind is the type of a metric.
type kind int

const (
	counter   kind = iota // only grows, until the server restarts or CONFIG RESETSTAT
	gauge                 // can rise and fall
	histogram             // has buckets, a sum and a count
)

func (k kind) String() string { return [...]string{"counter", "gauge", "histogram"}[k] }

// metric is a row of a table of metrics. T is the type of its source.
type metric[T any] struct {
	name   string // ends with the unit
	kind   kind
	help   string
	labels []string
	read   func(from T, out *values)
}

// values collects the values of one metric.
type values struct {
	desc *prometheus.Desc
	kind prometheus.ValueType
	list []prometheus.Metric
}

// set adds a value with the values of its labels.
func (v *values) set(value float64, labels ...string) {
	one, err := prometheus.NewConstMetric(v.desc, v.kind, value, labels...)
	if err != nil {
		one = prometheus.NewInvalidMetric(v.desc, err) // this metric is left out, and logged
	}
	v.list = append(v.list, one)
}

func (v *values) flag(on bool) { v.set(oneIf(on)) }

// oneIf returns 1 for true and 0 for false.
func oneIf(yes bool) float64 {
	if yes {
		return 1
	}
	return 0
}

// buckets adds the values of a histogram. atMost maps each upper bound, in seconds, to the number
// of observations at or below that bound.
func (v *values) buckets(count int64, sum float64, atMost map[float64]uint64, labels ...string) {
	v.list = append(v.list, prometheus.MustNewConstHistogram(v.desc, uint64(count), sum, atMost, labels...))
}

// read appends the values of all metrics of a table.
func read[T any](list []prometheus.Metric, table []metric[T], from T) []prometheus.Metric {
	for i := range table {
		m := &table[i]
		v := values{desc: prometheus.NewDesc(m.name, m.help, m.labels, nil), kind: prometheus.GaugeValue, list: list}
		if m.kind == counter {
			v.kind = prometheus.CounterValue
		}
		m.read(from, &v)
		list = v.list
	}
	return list
}

// measured has the metrics of one answer. It implements prometheus.Collector.
type measured []prometheus.Metric

// Describe describes no metrics, because the set of metrics depends on the server.
func (measured) Describe(chan<- *prometheus.Desc) {}

// Collect passes the metrics on.
func (m measured) Collect(out chan<- prometheus.Metric) {
	for _, one := range m {
		out <- one
	}
}

// metrics answers with all metrics that the user may see.
func (s *Server) metrics(w http.ResponseWriter, r *http.Request) {
	var list measured
	limit := s.options.Settings.MetricsStreams()
	see := func(client *executor.Client) {
		s.reading.Lock()
		defer s.reading.Unlock()
		list = s.readNode()
		list = read(list, streamMetrics(), s.readStreams(r.Context(), client, limit))
	}
	refused := s.ask(r, metricsCommand(), see)
	_, _, named := r.BasicAuth()
	if answers, streams := s.options.Settings.MetricsWithoutLogin(); refused != nil && !named && answers {
		if !streams {
			limit = 0
		}
		refused = s.askWithoutLogin(see)
	}
	if refused != nil {
		refused.write(w)
		return
	}
	registry := prometheus.NewRegistry()
	registry.MustRegister(list, collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	families, err := registry.Gather()
	if err != nil {
		s.options.Logger.Warn("some metrics are left out", "err", err)
	}
	gathered := prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) { return families, nil })
	promhttp.HandlerFor(gathered, promhttp.HandlerOpts{ErrorLog: s.http.ErrorLog}).ServeHTTP(w, r)
}
