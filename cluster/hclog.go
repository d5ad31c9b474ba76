package cluster

import (
	"context"
	"io"
	"log/slog"
	"strings"

	"github.com/hashicorp/go-hclog"
)

// hcSink passes the logs of HashiCorp's libraries to slog, with their severity lowered by one or
// two levels. Their Info messages are mostly noise. Most of their errors mean that a peer is
// unreachable, which the health check reports anyway.
type hcSink struct {
	logger  *slog.Logger
	repeats *logThrottle
}

// newHCLog returns a logger for a library. Each message carries the library's name in the attribute "part".
func newHCLog(l *slog.Logger, name string) hclog.Logger {
	log := hclog.NewInterceptLogger(&hclog.LoggerOptions{Name: name, Level: hclog.Off, Output: io.Discard})
	log.RegisterSink(&hcSink{logger: l, repeats: newLogThrottle()})
	return log
}

var hcLevels = map[hclog.Level]slog.Level{
	hclog.Trace: slog.LevelDebug - 4, hclog.Debug: slog.LevelDebug - 4, hclog.Info: slog.LevelDebug,
	hclog.Warn: slog.LevelInfo, hclog.Error: slog.LevelInfo,
}

// Accept implements hclog.SinkAdapter.
func (h *hcSink) Accept(name string, level hclog.Level, msg string, args ...any) {
	if !h.logger.Enabled(context.Background(), hcLevels[level]) {
		return
	}
	ok, leftOut := h.repeats.shouldLog(level, msg, args)
	if !ok {
		return
	}
	all := append([]any{"part", name}, args...)
	if leftOut > 0 {
		all = append(all, "left_out", leftOut)
	}
	for i := range all {
		if s, ok := all[i].(string); ok && i%2 == 0 {
			all[i] = strings.ReplaceAll(s, "-", "_")
		}
	}
	h.logger.Log(context.Background(), hcLevels[level], msg, all...) //nolint:sloglint // the library's own words
}
