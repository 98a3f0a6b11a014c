package server

import (
	metrics "github.com/hashicorp/go-metrics/compat"
	sink "github.com/hashicorp/go-metrics/compat/prometheus"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
)

// processMetrics makes the registry of a node with what exists once in a process: the Go runtime, and
// the numbers of the Raft library and its stores, which go to a global sink. It comes before the node
// is started, and both packages have to be those of compat: any other is not what the library uses, and
// exports nothing of it.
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
