# Writes OUT, which includes FILES by their paths from ROOT, so that it is the same in every clone.
#
# APART is for tests, which offer no names to each other: all their headers come first, then each
# file in a namespace of its own, where its includes have no effect any more. A file that opens a
# namespace of the project or of CAF stays outside. The entry of x_fuzz.cpp is named x_fuzz_entry.
foreach(file IN LISTS FILES)
  file(RELATIVE_PATH path ${ROOT} ${file})
  set(line "#include \"${path}\"\n")
  if(APART)
    file(STRINGS ${file} includes REGEX "^#include ")
    list(APPEND headers ${includes})
    file(STRINGS ${file} opens REGEX "^namespace troupe|^CAF_")
  endif()
  if(NOT APART OR opens)
    string(APPEND outside "${line}")
    continue()
  endif()
  if(path MATCHES "([a-z0-9_]+_fuzz)\\.cpp$")
    string(APPEND inside "#undef LLVMFuzzerTestOneInput\n"
                         "#define LLVMFuzzerTestOneInput ${CMAKE_MATCH_1}_entry\n")
  endif()
  string(MAKE_C_IDENTIFIER ${path} space)
  string(APPEND inside "namespace ${space} {\n${line}}\n")
endforeach()
list(REMOVE_DUPLICATES headers)
list(JOIN headers "\n" headers)
file(WRITE ${OUT} "${headers}\n${inside}${outside}")
