# Many files are compiled as one unit: most of a file's time goes into its headers and into the
# templates that all its neighbours instantiate too.

# One size wherever it fits, so that users build what CI has tested: the two largest units need 7 GB
# together. With less memory, smaller ones, down to those of the preset dev.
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
  math(EXPR plenty "${needed} + 2000")
  if(mebibytes LESS needed)
    set(${out} 8 PARENT_SCOPE)
  elseif(mebibytes LESS plenty)
    set(${out} 128 PARENT_SCOPE)
  else()
    set(${out} 512 PARENT_SCOPE)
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

# troupe_library(NAME LINKS ... [ALONE ...] [COLD ...]): a library made of every .cpp below the current
# folder, includes spelt from the top of the tree ("protocol/bytes.hpp"). The files that ALONE names
# are part of no unit. COLD has patterns for the start of paths: files that no ordinary message
# passes through, see TROUPE_COLD_OPTIONS. Sets `library` to the target that compiles them.
#
# Where cold code has options of its own, all folders go into one library, troupe_node, and NAME is
# its alias: they share most of their templates, so two units take a fifth less time than five.
function(troupe_library name)
  cmake_parse_arguments(arg "" "" "LINKS;ALONE;COLD" ${ARGN})
  file(GLOB_RECURSE hot CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} *.cpp)
  list(FILTER hot EXCLUDE REGEX "^main/|^main\\.cpp$")
  set(cold)
  foreach(pattern IN LISTS arg_COLD)
    set(matching ${hot})
    list(FILTER matching INCLUDE REGEX "^(${pattern})")
    if(NOT matching)
      message(FATAL_ERROR "${name}: no source matches \"${pattern}\"; take it out of COLD")
    endif()
    list(APPEND cold ${matching})
    list(REMOVE_ITEM hot ${matching})
  endforeach()

  if(TROUPE_COLD_OPTIONS)
    set(library troupe_node)
    add_library(${name} ALIAS troupe_node)
    list(FILTER arg_LINKS EXCLUDE REGEX "^troupe_")
  else()
    set(library ${name})
    add_library(${name} STATIC)
  endif()
  set(library ${library} PARENT_SCOPE)
  target_include_directories(${library} PUBLIC ${PROJECT_SOURCE_DIR})
  target_link_libraries(${library} PUBLIC ${arg_LINKS} Threads::Threads)

  foreach(file IN LISTS arg_ALONE)
    if(file IN_LIST cold)
      set_property(SOURCE ${file} TARGET_DIRECTORY ${library} APPEND PROPERTY COMPILE_OPTIONS ${TROUPE_COLD_OPTIONS})
    endif()
  endforeach()
  list(REMOVE_ITEM hot ${arg_ALONE})
  list(REMOVE_ITEM cold ${arg_ALONE})
  foreach(kind hot cold arg_ALONE)
    list(TRANSFORM ${kind} PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/)
  endforeach()
  set_property(TARGET ${library} APPEND PROPERTY hot_files ${hot})
  set_property(TARGET ${library} APPEND PROPERTY cold_files ${cold})
  set_property(TARGET ${library} APPEND PROPERTY lone_files ${arg_ALONE})
  if(NOT TROUPE_COLD_OPTIONS)
    troupe_compile_library(${name})
  endif()
endfunction()

# The hot units come first in the archive: see troupe_prefer_libraries.
function(troupe_compile_library library)
  foreach(kind hot cold lone)
    get_property(${kind} TARGET ${library} PROPERTY ${kind}_files)
  endforeach()
  if(NOT TROUPE_COLD_OPTIONS AND NOT library STREQUAL troupe_actors) # two halves keep two cores busy
    list(APPEND hot ${cold})
    list(SORT hot)
    set(cold)
  endif()
  troupe_units(${library} unit FILES ${hot})
  troupe_units(${library} cold FILES ${cold} OPTIONS ${TROUPE_COLD_OPTIONS})
  target_sources(${library} PRIVATE ${lone})
endfunction()

if(TROUPE_COLD_OPTIONS)
  add_library(troupe_node STATIC)
  cmake_language(DEFER CALL troupe_compile_library troupe_node)
endif()

# Of the copies of an inline function, mold and lld keep the first on their command line. That has to
# be the best optimized: a library's, and not that of a test or of cold code.
function(troupe_prefer_libraries target library)
  get_target_property(below ${library} LINK_LIBRARIES)
  list(FILTER below INCLUDE REGEX "^troupe_")
  foreach(one IN LISTS below)
    troupe_prefer_libraries(${target} ${one})
  endforeach()
  target_link_options(${target} PRIVATE $<TARGET_FILE:${library}>)
endfunction()
