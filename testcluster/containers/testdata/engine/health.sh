#!/usr/bin/env bash
# health.sh runs the health checks of all containers. Podman leaves that to systemd, which its box does not have.
set -u

# check_regularly ID ends when the container stops or restarts. Like Docker, it checks often during the start period.
check_regularly() {
	local format='{{.State.StartedAt.UnixNano}} {{.State.Running}}' run interval start_period healthy=
	read -r interval start_period run < <(podman inspect --format \
		"{{with .Config.Healthcheck}}{{printf \"%.0f %.0f\" .Interval.Seconds .StartPeriod.Seconds}} {{end}}$format" "$1")
	[[ $run == *true ]] || return 0
	[ "$interval" != 0 ] || interval=1

	SECONDS=0
	while true; do
		if [ -z "$healthy" ] && [ $SECONDS -lt "$start_period" ]; then
			sleep 2
		else
			sleep "$interval"
		fi

		[ "$(podman inspect --format "$format" "$1")" = "$run" ] || return 0
		podman healthcheck run "$1" && healthy=yes
	done
}

podman events --since 1h --filter event=start --format '{{.ID}}' | while read -r id; do
	check_regularly "$id" </dev/null &
done
