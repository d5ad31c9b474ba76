# Reads logs with the output of "go test -v". The variable "show" chooses what it prints:
#
#   counts    the number of tests that passed, failed and were skipped, without subtests
#   failures  the last lines of each test that failed, and of the log
#   causes    one line for each test that failed, or else the last lines of the log
#   skips     the tests that ran in none of the logs, by reason, and what scripts have left out
#   passed    for each package that passed: its path, "all" or "some", and a pattern of the tests that ran completely

function remember(name, line) { lines[name, count[name]++ % kept] = line }

function recall(name, most,    i) {
	for (i = count[name] > most ? count[name] - most : 0; i < count[name]; i++)
		print substr(lines[name, i % kept], 1, 500)
}

# A test that has skipped a subtest is incomplete, so the pattern names its other subtests instead.
function print_passed(package,    name, level, depth, incomplete, extent, pattern) {
	extent = "all"
	for (name in result) {
		if (result[name] == "PASS")
			continue
		split(name, level, "/")
		incomplete[level[1]] = 1
		incomplete[level[1] "/" level[2]] = 1
		extent = "some"
	}

	pattern = "^$"
	for (name in result) {
		depth = split(name, level, "/")
		if (name in incomplete || name !~ /^[-A-Za-z0-9_\/]+$/) # other characters have a meaning in a pattern
			continue
		if (depth == 1)
			pattern = pattern "|^" name "$"
		else if (depth == 2 && level[1] in incomplete)
			pattern = pattern "|^" level[1] "$/^" level[2] "$"
	}
	print package, extent, pattern
}

# A package's name follows the results of its tests.
function end_package(package,    name) {
	for (name in result) {
		if (result[name] != "SKIP")
			ran[package " " name] = 1
		else
			skipped[package " " name] = reason[name]
		if (name !~ /\// && final[package " " name] != "FAIL" && (result[name] != "SKIP" || final[package " " name] == ""))
			final[package " " name] = result[name]
	}
	split("", result)
	for (name in count)
		if (name != "log")
			count[name] = 0
	current = ""
}

BEGIN { kept = 40; failures_max = 20 }

FNR == 1 { end_package("?") }

# The end of the log is for what belongs to no test: the compiler, the linter, scripts and crashes.
!/^(=== | *--- (PASS|SKIP)|ok  |\?  |PASS$|    )/ { remember("log", $0) }

/^(left out|not installed): |^Skipping |^NO BROWSER/ { notes[$0] = 1 }

/^=== (RUN|CONT|NAME) / { current = $3; next }

/^=== PAUSE / { next }

# An indented result that is not a subtest's is part of what a test has printed.
/^--- (PASS|FAIL|SKIP): / || /^ +--- (PASS|FAIL|SKIP): [^ ]*\// {
	result[$3] = substr($2, 1, 4)
	if ($2 == "SKIP:") {
		reason[$3] = count[$3] ? lines[$3, (count[$3] - 1) % kept] : ""
		sub(/^ *([^ ]+\.go:[0-9]+: )?/, "", reason[$3])
	}
	if ($2 == "FAIL:" && show == "failures" && failures++ < failures_max) {
		print
		recall($3, kept)
	}
	if ($2 == "FAIL:" && show == "causes" && failures++ < failures_max)
		print "FAIL " $3 ":" substr(before_last[$3], 1, 200) substr(last[$3], 1, 200)
	next
}

/^ok  \t/ && show == "passed" { print_passed($2) }

/^(ok  |FAIL)\t/ { end_package($2); next }

/^(panic|fatal error): |^WARNING: DATA RACE/ && show == "failures" && crashes++ < failures_max { print FILENAME ":" FNR ": " $0 }

# What a test cluster adds after a failure is not its cause.
current != "" && /^ +[^ ]+\.go:[0-9]+: / && $1 !~ /^faultlog\.go:/ { before_last[current] = last[current]; last[current] = $0 }

current != "" { remember(current, $0) }

END {
	end_package("?")
	if (show == "failures") {
		print "The end of " FILENAME ":"
		recall("log", kept)
	}
	if (show == "causes" && !failures)
		recall("log", 5)
	if (show == "counts") {
		for (test in final)
			total[final[test]]++
		if (total["PASS"] + total["FAIL"] + total["SKIP"] > 0)
			printf "%d passed, %d failed, %d skipped\n", total["PASS"], total["FAIL"], total["SKIP"]
	}
	if (show == "skips") {
		for (test in skipped)
			if (!(test in ran))
				printf "skipped (%s): %s\n", substr(skipped[test], 1, 120), test | "sort"
		for (note in notes)
			print note | "sort"
		close("sort")
	}
}
