package api

import (
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"ringbin/api/web"
)

// requestMetrics are the metrics of the public port.
type requestMetrics struct {
	inFlight prometheus.Gauge
	requests *prometheus.CounterVec
	seconds  *prometheus.HistogramVec
	waited   *prometheus.HistogramVec
	sent     *prometheus.CounterVec
}

func newRequestMetrics(r *prometheus.Registry) *requestMetrics {
	buckets := prometheus.ExponentialBuckets(0.0005, 2, 18)
	n := &requestMetrics{
		inFlight: prometheus.NewGauge(prometheus.GaugeOpts{
			Namespace: "ringbin", Name: "http_requests_in_flight", Help: "HTTP requests in progress.",
		}),
		requests: prometheus.NewCounterVec(prometheus.CounterOpts{
			Namespace: "ringbin", Name: "http_requests_total", Help: "HTTP requests completed. Status 0 means that the connection closed before the response, and 499 that the client hung up while it waited.",
		}, []string{"dialect", "route", "method", "status"}),
		seconds: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Namespace: "ringbin", Name: "http_request_seconds", Help: "Time from receiving a request's header to the end of its response.",
			Buckets: buckets,
		}, []string{"dialect", "route", "method"}),
		waited: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Namespace: "ringbin", Name: "http_first_byte_seconds", Help: "Time from a request's header to the start of its response.",
			Buckets: buckets,
		}, []string{"dialect", "route", "method"}),
		sent: prometheus.NewCounterVec(prometheus.CounterOpts{
			Namespace: "ringbin", Name: "http_sent_bytes_total", Help: "Bytes sent in HTTP response bodies.",
		}, []string{"dialect"}),
	}
	r.MustRegister(n.inFlight, n.requests, n.seconds, n.waited, n.sent)
	return n
}

// methods are the HTTP methods that may appear as a label value in the metrics. The list is fixed
// because a client can send any word as its method, and each new word would create a new time series.
var methods = []string{
	http.MethodGet, http.MethodHead, http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete, http.MethodOptions,
}

func (n *requestMetrics) observe(r *http.Request, rec *web.Record, sent *web.Response, start time.Time, took time.Duration) {
	method := r.Method
	if !slices.Contains(methods, method) {
		method = "other"
	}
	n.requests.WithLabelValues(rec.Dialect, rec.Route, method, strconv.Itoa(sent.Status())).Inc()
	n.seconds.WithLabelValues(rec.Dialect, rec.Route, method).Observe(took.Seconds())
	waited := took // if there was no response, the client waited until the request ended
	if began := sent.StartTime(); !began.IsZero() {
		waited = began.Sub(start)
	}
	n.waited.WithLabelValues(rec.Dialect, rec.Route, method).Observe(waited.Seconds())
	n.sent.WithLabelValues(rec.Dialect).Add(float64(sent.BytesWritten()))
}
