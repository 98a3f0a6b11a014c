package server

import (
	"github.com/hashicorp/go-metrics"
	sink "github.com/hashicorp/go-metrics/prometheus"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
)

// processMetrics returns a Prometheus registry with the metrics that exist once in a process: those of the Go
// runtime, and those that the Raft library and its stores send to a global sink. Call it before the node
// starts.
func processMetrics() (*prometheus.Registry, error) {
	registry := prometheus.NewRegistry()
	registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	to, err := sink.NewPrometheusSinkFrom(sink.PrometheusOpts{Registerer: registry}) // no expiration: a series stays when it is quiet
	if err != nil {
		return nil, err
	}
	cfg := metrics.DefaultConfig("")
	cfg.EnableHostname, cfg.EnableRuntimeMetrics = false, false
	_, err = metrics.NewGlobal(cfg, to)
	return registry, err
}
