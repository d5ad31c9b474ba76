package serve

import (
	"io"
	"log/slog"

	"github.com/spf13/cobra"

	"ringbin/api"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/cmd/ringbin/internal/loglines"
)

// logLevel returns a node's log level. An explicit --log-level takes precedence over -v and -q.
func logLevel(cmd *cobra.Command, level string) string {
	switch {
	case cmd.Flags().Changed("log-level"):
		return level
	case cli.IsFlagTrue(cmd, "verbose"):
		return "debug"
	case cli.IsFlagTrue(cmd, "quiet"):
		return "warn"
	}
	return level
}

// newLogger returns a server's logger, which writes to w.
func newLogger(w io.Writer, format, level string) (*slog.Logger, error) {
	var l slog.Level
	if err := l.UnmarshalText([]byte(level)); err != nil {
		return nil, exitcode.Usagef("log-level: %q is not one of debug, info, warn, error", level)
	}

	o := &slog.HandlerOptions{Level: l}
	switch format {
	case "text":
		return slog.New(slog.NewTextHandler(w, o)), nil
	case "json":
		return slog.New(slog.NewJSONHandler(w, o)), nil
	}
	return nil, exitcode.Usagef("log-format: %q is neither text nor json", format)
}

// newBufferedLogger returns a logger that buffers the lines about requests and writes them in batches.
func newBufferedLogger(lines *loglines.Lines, format, level string) (*slog.Logger, error) {
	log, err := newLogger(lines, format, level)
	if err != nil {
		return nil, err
	}
	return slog.New(lines.FlushingHandler(log.Handler(), api.RequestLine)), nil
}
