package standby

import (
	"encoding/json"
	"net/http"
	"slices"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"ringbin/node/health"
	"ringbin/node/internal/drivemetrics"
	"ringbin/storage"
)

// Handler serves a standby's /healthz and /metrics. The metrics have the names of a node's, so the same alerts work
// at both sites.
func Handler(status func() Status) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(newRegistry(status), promhttp.HandlerOpts{}))
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) {
		s := status()
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Cache-Control", "no-store")
		if !s.Ready {
			w.WriteHeader(http.StatusServiceUnavailable)
		}

		if err := json.NewEncoder(w).Encode(s); err != nil {
			panic(http.ErrAbortHandler)
		}
	})
	mux.HandleFunc("/api/admin/", refuseAdminRequest)
	return mux
}

// refuseAdminRequest answers an operator who runs a node's command on the standby's machine.
func refuseAdminRequest(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(http.StatusNotFound)

	const text = "This is a standby, which has no admin API. Run the command at the primary, or read the standby's state from /healthz on this port"
	if err := json.NewEncoder(w).Encode(map[string]string{"error": text}); err != nil {
		panic(http.ErrAbortHandler)
	}
}

func newRegistry(status func() Status) *prometheus.Registry {
	registry := prometheus.NewRegistry()
	registry.MustRegister(collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	gauge := func(name, help string, labels prometheus.Labels, value func(Status) float64) {
		options := prometheus.GaugeOpts{Namespace: "ringbin", Name: name, Help: help, ConstLabels: labels}
		registry.MustRegister(prometheus.NewGaugeFunc(options, func() float64 { return value(status()) }))
	}

	gauge("follower_lag_seconds", "How far the standby is behind its primary.", nil,
		func(s Status) float64 { return s.LagSeconds })
	gauge("scrub_age_seconds", "Time since the last complete scrub.", nil,
		func(s Status) float64 { return s.ScrubAgeSeconds })
	gauge("store_free_bytes", "Free bytes on the volume of the data directory.", nil,
		func(s Status) float64 { return float64(s.Space.FreeBytes) })
	gauge("store_floor_bytes", "Minimum free space on that volume. Below it, the standby waits.", nil,
		func(s Status) float64 { return float64(s.Space.FloorBytes) })
	gauge("standby_lacking_bytes", "Estimated space that a full standby lacks to catch up.", nil,
		func(s Status) float64 { return float64(s.LackingBytes) })
	registry.MustRegister(drivemetrics.New(func() []storage.DriveStatus { return status().Space.Drives }))

	for _, code := range []string{health.CodeStandbyBehind, health.CodeStandbyProblem} {
		labels := prometheus.Labels{"code": code}
		gauge("health_reason", "1 while the standby's health report has the reason.", labels, func(s Status) float64 {
			matching := slices.DeleteFunc(s.Reasons, func(r health.Reason) bool { return r.Code != code })
			return float64(len(matching))
		})
	}
	return registry
}
