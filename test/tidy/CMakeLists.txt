# One ctest entry per rule book.
find_program(PYTHON3 NAMES python3 REQUIRED)
foreach(rules sizes manual_size includes layout words parity subsystems bytes headers threads)
  add_test(NAME "tidy: ${rules}" COMMAND ${PYTHON3} -B -m unittest -v test_${rules}
           WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
  set_tests_properties("tidy: ${rules}" PROPERTIES LABELS tidy TIMEOUT 120)
endforeach()
add_test(NAME "tidy: lint" COMMAND ${PYTHON3} -B -m unittest -v test_lint
         WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
# It takes two of ctest's slots, which it would otherwise get only at the end.
set_tests_properties("tidy: lint" PROPERTIES LABELS tidy TIMEOUT 1800 PROCESSORS 2 COST 1000)
set_tests_properties("tidy: headers" PROPERTIES LABELS tidy TIMEOUT 1800)
set_tests_properties("tidy: lint" "tidy: headers" PROPERTIES ENVIRONMENT GLIBC_TUNABLES=glibc.malloc.hugetlb=1)
