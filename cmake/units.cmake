# The files of a folder are compiled as one unit: most of a file's time goes into its headers and into
# the templates that its neighbours instantiate too. A new file changes its own unit only, so the
# compiler's cache keeps the others. Builds that are mostly made from scratch join folders to the groups
# of groups.cmake. In a sanitizer build, a library or program that has no groups there is one unit.
if(TROUPE_SANITIZE OR CMAKE_BUILD_TYPE MATCHES "^(Release|Quick)$")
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

# troupe_prelude(SOURCE OPTION...) puts prelude.hpp in front of a source that is compiled with these options.
# The header is precompiled once for each set of options, since g++ would silently take its inlining.
# A sanitizer build has too few units to gain by that.
function(troupe_prelude source)
  if(TROUPE_SANITIZE)
    set_property(SOURCE ${source} APPEND PROPERTY COMPILE_OPTIONS "-include${PROJECT_SOURCE_DIR}/actors/reactor/local_message.hpp")
    return()
  endif()
  string(MAKE_C_IDENTIFIER "prelude${ARGN}" holder)
  if(NOT TARGET ${holder})
    file(CONFIGURE OUTPUT ${holder}.cpp CONTENT "")
    add_library(${holder} OBJECT ${CMAKE_CURRENT_BINARY_DIR}/${holder}.cpp)
    set_target_properties(${holder} PROPERTIES EXCLUDE_FROM_ALL ON)
    target_include_directories(${holder} PRIVATE ${PROJECT_SOURCE_DIR})
    target_compile_options(${holder} PRIVATE ${ARGN})
    if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
      # A package upgrade changes the dates. The result has absolute paths, so the seed keeps ccache from sharing it between clones.
      string(MD5 place ${PROJECT_BINARY_DIR})
      target_compile_options(${holder} PRIVATE "SHELL:-Xclang -fno-pch-timestamp" -frandom-seed=${place})
    endif()
    target_precompile_headers(${holder} PRIVATE <cmake/prelude.hpp>)
  endif()
  # CMake can share a precompiled header only with a whole target.
  get_target_property(folder ${holder} BINARY_DIR)
  set(header ${folder}/CMakeFiles/${holder}.dir/cmake_pch.hxx)
  set_property(SOURCE ${source} APPEND PROPERTY COMPILE_OPTIONS -Winvalid-pch -include ${header})
  set_property(SOURCE ${source} APPEND PROPERTY OBJECT_DEPENDS ${header}${CMAKE_PCH_EXTENSION})
endfunction()

# troupe_unit(TARGET NAME FILES ... [APART] [PRELUDE] [OPTIONS ...]) adds the files to the target as one unit.
# Their private names must differ, unless they are APART: see write_unit.cmake. PRELUDE is for code that uses CAF.
function(troupe_unit target name)
  cmake_parse_arguments(arg "APART;PRELUDE" "" "FILES;OPTIONS" ${ARGN})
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
  if(name IN_LIST TROUPE_COLD_GROUPS)
    list(APPEND arg_OPTIONS ${TROUPE_COLD_OPTIONS})
  endif()
  set_source_files_properties(${unit} PROPERTIES COMPILE_OPTIONS "${arg_OPTIONS}")
  if(arg_PRELUDE)
    troupe_prelude(${unit} ${arg_OPTIONS})
  endif()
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

# troupe_units(TARGET FILES ... [BY_PREFIX] [APART] [PRELUDE] [OPTIONS ...]) makes a unit of each folder's files,
# or BY_PREFIX of those whose names begin with the same word.
function(troupe_units target)
  cmake_parse_arguments(arg "BY_PREFIX" "" "FILES" ${ARGN})
  set(names ${TROUPE_GROUPS}) # for their order
  foreach(file IN LISTS arg_FILES)
    file(RELATIVE_PATH path ${PROJECT_SOURCE_DIR} ${file})
    if(TROUPE_SANITIZE AND NOT target STREQUAL troupe_actors)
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

# troupe_library(NAME [PRELUDE] LINKS ... [ALONE ...]): a library made of every .cpp below the current folder,
# includes spelt from the top of the tree ("protocol/bytes.hpp"). The files that ALONE names are part
# of no unit.
function(troupe_library name)
  cmake_parse_arguments(arg "" "" "LINKS;ALONE" ${ARGN})
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} *.cpp)
  list(FILTER sources EXCLUDE REGEX "^main/|^main\\.cpp$")
  list(REMOVE_ITEM sources ${arg_ALONE})
  list(TRANSFORM sources PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/)
  add_library(${name} STATIC ${arg_ALONE})
  troupe_units(${name} ${arg_UNPARSED_ARGUMENTS} FILES ${sources})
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
