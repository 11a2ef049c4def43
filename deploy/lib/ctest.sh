# shellcheck shell=bash
# shellcheck disable=SC2154  # jobs and folders come from the caller
# One run of ctest over several build folders. Sourced after common.sh, with `set -o pipefail`.

# report LOG STARTED: passes ctest's output on, and ends with its summary. Above that stands what was skipped, and why,
# and how often `ReplicaCase.lead` had to repeat a step-down.
report() {
  local line summary=''
  while IFS= read -r line; do
    if [[ -n $summary || $line == *'% tests passed'* ]]; then
      summary+=$line$'\n'
    else
      printf '%s\n' "$line"
    fi
  done
  [[ ! -r $1 ]] || awk '/^[0-9]+\/[0-9]+ Testing: / { sub(/^[^:]*: /, ""); name = $0 }
    /repeated step-down: / { repeats++; if (!repeated[name]++) names = names ", " name }
    END { if (repeats) print "repeated step-downs: " repeats ", in " substr(names, 3) }
    sub(/^.*skipped: /, "") && !seen[name, $0]++ { print "skipped: " name ": " $0 }' "$1"
  say "tested in $((SECONDS - $2)) s; $SECONDS s in all"
  printf '%s' "$summary"
  # For whoever sees only the end: the cases of wire tests that have failed, and how.
  [[ ! -r $1 || $summary != *FAILED* ]] || awk '/^(FAIL|ERROR): test/ { name = $2 }
    name && /^[A-Za-z_.]*(Error|Timeout)/ { print substr(name ": " $0, 1, 240); name = ""; if (++shown == 8) exit }' "$1"
}

# durations MODE LOG: prints the mode, wall seconds, CPU seconds and name of each test that took a second or more.
durations() {
  awk -v mode="$1" '/^[0-9]+\/[0-9]+ Testing: / { sub(/^[^:]*: /, ""); name = $0 }
    sub(/^.*wall, user and system seconds: /, "") && $1 >= 1 { printf "%s %.0f %.0f %s\n", mode, $1, $2 + $3, name }' "$2" |
    LC_ALL=C sort -k 4
}

# costs MODE: prints the mode's wall times from test/durations.txt in ctest's format. ctest starts the slowest tests first.
costs() {
  sed -nE "s/^$1 ([0-9]+) [0-9]+ (.*)/\\2 1 \\1/p" test/durations.txt
}

# run_tests MODE CTEST-ARG...: runs each chosen test of the array `folders` once. The logs go to build/all, and the times
# to build/durations/MODE.
run_tests() {
  local mode=$1 logs=build/all/Testing/Temporary status=0
  local side_by_side=$((jobs * 3)) # most tests wait more than they work
  shift
  mkdir -p "$logs" build/durations
  printf 'include("%s")\n' "$root/cmake/timed_tests.cmake" >build/all/CTestTestfile.cmake
  printf 'subdirs("%s")\n' "${folders[@]}" >>build/all/CTestTestfile.cmake
  costs "$mode" >"$logs/CTestCostData.txt"
  say "running the tests of ${folders[*]##*/}, $side_by_side at a time"
  ctest --test-dir build/all --output-on-failure --timeout 600 --no-tests=error -j "$side_by_side" "$@" </dev/null |
    report "$logs/LastTest.log" "$SECONDS" | tee build/all/runs.log || status=$?
  durations "$mode" "$logs/LastTest.log" >"build/durations/$mode"
  return "$status"
}
