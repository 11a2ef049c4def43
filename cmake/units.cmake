# Many files are compiled as one unit: most of a file's time goes into its headers and into the
# templates that all its neighbours instantiate too.

# One size wherever it fits, so that users build what CI has tested: the largest unit needs 3.3 GB.
# With less memory, that of the preset dev.
function(troupe_default_unit_size out)
  include(ProcessorCount)
  ProcessorCount(cores)
  cmake_host_system_information(RESULT mebibytes QUERY TOTAL_PHYSICAL_MEMORY)
  foreach(of_container /sys/fs/cgroup/memory.max /sys/fs/cgroup/memory/memory.limit_in_bytes)
    if(EXISTS ${of_container})
      file(STRINGS ${of_container} limit REGEX "^[0-9]+$")
      math(EXPR limit "0${limit} / 1048576")
      if(limit AND limit LESS mebibytes)
        set(mebibytes ${limit})
      endif()
    endif()
  endforeach()
  math(EXPR needed "6000 + 750 * ${cores}")
  if(mebibytes LESS needed)
    set(${out} 8 PARENT_SCOPE)
  else()
    set(${out} 128 PARENT_SCOPE)
  endif()
endfunction()

troupe_default_unit_size(default_unit_size)
set(TROUPE_UNIT_SIZE ${default_unit_size} CACHE STRING "The most files that are compiled as one unit; 0: each alone")
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # Takes a file that a unit includes for a header.
  add_compile_options(-Wno-subobject-linkage)
endif()

# Adds a source that a custom command writes. Without a target of its own the command, and with it
# all compiling, would wait for the libraries that the target links.
function(troupe_generated target source)
  get_filename_component(name ${source} NAME_WE)
  add_custom_target(${target}_${name} DEPENDS ${source})
  add_dependencies(${target} ${target}_${name})
  target_sources(${target} PRIVATE ${source})
endfunction()

# troupe_units(TARGET NAME FILES ... [APART] [OPTIONS ...]) adds the files to the target, in units of
# equal size. Their private names must differ, unless they are APART: see write_unit.cmake.
function(troupe_units target name)
  cmake_parse_arguments(arg "APART" "" "FILES;OPTIONS" ${ARGN})
  list(LENGTH arg_FILES count)
  if(count EQUAL 0)
    return()
  endif()
  set(units ${count})
  if(TROUPE_UNIT_SIZE)
    math(EXPR units "(${count} + ${TROUPE_UNIT_SIZE} - 1) / ${TROUPE_UNIT_SIZE}")
  endif()
  set(writer ${PROJECT_SOURCE_DIR}/cmake/write_unit.cmake)
  foreach(number RANGE 1 ${units})
    math(EXPR first "${count} * (${number} - 1) / ${units}")
    math(EXPR length "${count} * ${number} / ${units} - ${first}")
    list(SUBLIST arg_FILES ${first} ${length} files)
    set(unit ${CMAKE_CURRENT_BINARY_DIR}/${name}_${number}.cpp)
    add_custom_command(OUTPUT ${unit}
      COMMAND ${CMAKE_COMMAND} -DROOT=${PROJECT_SOURCE_DIR} "-DFILES=${files}" -DAPART=${arg_APART}
              -DOUT=${unit} -P ${writer}
      DEPENDS ${files} ${writer} VERBATIM)
    troupe_generated(${target} ${unit})
    set_source_files_properties(${unit} PROPERTIES COMPILE_OPTIONS "${arg_OPTIONS}")
  endforeach()
endfunction()

# A library made of every .cpp below the current folder, includes spelt from the top of the tree
# ("protocol/bytes.hpp"). The files that ALONE names are part of no unit. COLD has patterns for the
# start of paths: files that no ordinary message passes through, see TROUPE_COLD_OPTIONS.
function(troupe_library name)
  cmake_parse_arguments(arg "" "" "LINKS;ALONE;COLD" ${ARGN})
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} *.cpp)
  list(FILTER sources EXCLUDE REGEX "^main/|^main\\.cpp$")
  list(REMOVE_ITEM sources ${arg_ALONE})
  set(cold)
  foreach(pattern IN LISTS arg_COLD)
    set(matching ${sources})
    list(FILTER matching INCLUDE REGEX "^(${pattern})")
    if(NOT matching)
      message(FATAL_ERROR "${name}: no source matches \"${pattern}\"; take it out of COLD")
    endif()
    list(APPEND cold ${matching})
    list(REMOVE_ITEM sources ${matching})
  endforeach()
  list(TRANSFORM sources PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/)
  list(TRANSFORM cold PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/)
  add_library(${name} STATIC)
  troupe_units(${name} unit FILES ${sources})
  troupe_units(${name} cold FILES ${cold} OPTIONS ${TROUPE_COLD_OPTIONS})
  target_sources(${name} PRIVATE ${arg_ALONE})
  target_include_directories(${name} PUBLIC ${PROJECT_SOURCE_DIR})
  target_link_libraries(${name} PUBLIC ${arg_LINKS} Threads::Threads)
endfunction()

# Of the copies of an inline function, mold and lld keep the first on their command line. That has to
# be the best optimized: a library's, and not that of a test or of cold code further up.
function(troupe_prefer_libraries target library)
  get_target_property(below ${library} LINK_LIBRARIES)
  list(FILTER below INCLUDE REGEX "^troupe_")
  foreach(one IN LISTS below)
    troupe_prefer_libraries(${target} ${one})
  endforeach()
  if(NOT library STREQUAL troupe_config)  # all cold, and below the actors
    target_link_options(${target} PRIVATE $<TARGET_FILE:${library}>)
  endif()
endfunction()
