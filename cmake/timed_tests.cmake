# ctest measures no CPU time. deploy/lib/ctest.sh has it read this file before the tests' files, so that each test runs under
# bash's `time` and ends its output with a line of its times. These include the servers that the test has waited for.
function(add_test name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "" "")
  _add_test("${name}" bash -c [[TIMEFORMAT='wall, user and system seconds: %R %U %S' && time "$@"]] timed
            ${arg_UNPARSED_ARGUMENTS})
endfunction()
