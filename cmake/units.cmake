# The files of a folder are compiled as one unit: most of a file's time goes into its headers and into
# the templates that its neighbours instantiate too. A new file changes its own unit only, so the
# compiler's cache keeps the others. A release build joins folders to the groups of groups.cmake.
# Sanitizer builds, which are mostly made from scratch, have one unit for each library or program.
if(CMAKE_BUILD_TYPE STREQUAL Release)
  include(${CMAKE_CURRENT_LIST_DIR}/groups.cmake)
endif()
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

# troupe_unit(TARGET NAME FILES ... [APART] [OPTIONS ...]) adds the files to the target as one unit.
# Their private names must differ, unless they are APART: see write_unit.cmake.
function(troupe_unit target name)
  cmake_parse_arguments(arg "APART" "" "FILES;OPTIONS" ${ARGN})
  if(NOT arg_FILES)
    return()
  endif()
  set(writer ${PROJECT_SOURCE_DIR}/cmake/write_unit.cmake)
  set(unit ${CMAKE_CURRENT_BINARY_DIR}/${name}_unit.cpp)
  add_custom_command(OUTPUT ${unit}
    COMMAND ${CMAKE_COMMAND} -DROOT=${PROJECT_SOURCE_DIR} "-DFILES=${arg_FILES}" -DAPART=${arg_APART}
            -DOUT=${unit} -P ${writer}
    DEPENDS ${arg_FILES} ${writer} VERBATIM)
  troupe_generated(${target} ${unit})
  set_source_files_properties(${unit} PROPERTIES COMPILE_OPTIONS "${arg_OPTIONS}")
endfunction()

# Sets `result` to the group of the folder or of its nearest parent; without one, to a name of the folder's own.
function(troupe_unit_of folder result)
  string(MAKE_C_IDENTIFIER ${folder} name)
  while(folder AND NOT DEFINED TROUPE_GROUP_OF_${folder})
    get_filename_component(folder ${folder} DIRECTORY)
  endwhile()
  if(folder)
    set(name ${TROUPE_GROUP_OF_${folder}})
  endif()
  set(${result} ${name} PARENT_SCOPE)
endfunction()

# troupe_units(TARGET FILES ... [BY_PREFIX] [APART] [OPTIONS ...]) makes a unit of each folder's files,
# or BY_PREFIX of those whose names begin with the same word.
function(troupe_units target)
  cmake_parse_arguments(arg "BY_PREFIX" "" "FILES" ${ARGN})
  set(names ${TROUPE_GROUPS}) # for their order
  foreach(file IN LISTS arg_FILES)
    file(RELATIVE_PATH path ${PROJECT_SOURCE_DIR} ${file})
    if(TROUPE_SANITIZE)
      set(name ${target})
    elseif(arg_BY_PREFIX)
      string(REGEX REPLACE "_[^/]*$" "" name ${path})
    else()
      get_filename_component(name ${path} DIRECTORY)
    endif()
    troupe_unit_of(${name} name)
    list(APPEND names ${name})
    list(APPEND files_of_${name} ${file})
  endforeach()
  list(REMOVE_DUPLICATES names)
  foreach(name IN LISTS names)
    troupe_unit(${target} ${name} ${arg_UNPARSED_ARGUMENTS} FILES ${files_of_${name}})
  endforeach()
endfunction()

# troupe_library(NAME LINKS ... [ALONE ...]): a library made of every .cpp below the current folder,
# includes spelt from the top of the tree ("protocol/bytes.hpp"). The files that ALONE names are part
# of no unit.
function(troupe_library name)
  cmake_parse_arguments(arg "" "" "LINKS;ALONE" ${ARGN})
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} *.cpp)
  list(FILTER sources EXCLUDE REGEX "^main/|^main\\.cpp$")
  list(REMOVE_ITEM sources ${arg_ALONE})
  list(TRANSFORM sources PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/)
  add_library(${name} STATIC ${arg_ALONE})
  troupe_units(${name} FILES ${sources})
  target_include_directories(${name} PUBLIC ${PROJECT_SOURCE_DIR})
  target_link_libraries(${name} PUBLIC ${arg_LINKS} Threads::Threads)
endfunction()

# Of the copies of an inline function, mold and lld keep the first on their command line. That has to
# be the best optimized: a library's, and not that of a test.
function(troupe_prefer_libraries target library)
  get_target_property(below ${library} LINK_LIBRARIES)
  list(FILTER below INCLUDE REGEX "^troupe_")
  foreach(one IN LISTS below)
    troupe_prefer_libraries(${target} ${one})
  endforeach()
  target_link_options(${target} PRIVATE $<TARGET_FILE:${library}>)
endfunction()
