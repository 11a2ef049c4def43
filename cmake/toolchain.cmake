# Compiler settings that every target shares; ccache and a fast linker are
# used when they are there and never required.
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16)
  message(FATAL_ERROR "Troupe needs GCC 16 or later, and ${CMAKE_CXX_COMPILER} is ${CMAKE_CXX_COMPILER_VERSION}. "
                      "Put a newer g++ first in PATH, and remove ${PROJECT_BINARY_DIR}")
endif()

# Sets `result` to the real path of one of GCC's own files. clang builds with those of the g++ in PATH.
function(troupe_gcc_file name result)
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    separate_arguments(arguments UNIX_COMMAND "${CMAKE_CXX_COMPILER_ARG1}")
    set(gcc ${CMAKE_CXX_COMPILER} ${arguments})
  else()
    find_program(TROUPE_GCC g++ REQUIRED) # cached, since ninja may run CMake again with another PATH
    set(gcc ${TROUPE_GCC})
  endif()
  execute_process(COMMAND ${gcc} -print-file-name=${name} OUTPUT_VARIABLE found OUTPUT_STRIP_TRAILING_WHITESPACE
                  COMMAND_ERROR_IS_FATAL ANY)
  if(NOT IS_ABSOLUTE "${found}")
    message(FATAL_ERROR "${gcc} has no ${name}, which Troupe needs")
  endif()
  file(REAL_PATH "${found}" found)
  set(${result} "${found}" PARENT_SCOPE)
endfunction()

if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  # By itself clang would take the standard library that Debian has.
  troupe_gcc_file(libgcc.a libgcc)
  cmake_path(GET libgcc PARENT_PATH gcc_folder)
  add_compile_options(--gcc-install-dir=${gcc_folder})
  add_link_options(--gcc-install-dir=${gcc_folder})
endif()

# GCC's runtime is newer than a distribution's, which the loader might find first. The programs in the
# build folder get it through links, since GCC's own folder may also have other libraries.
set(TROUPE_GCC_RUNTIME libstdc++.so.6 libgcc_s.so.1)
set(CMAKE_BUILD_RPATH ${PROJECT_BINARY_DIR}/gcc_runtime)
file(MAKE_DIRECTORY ${CMAKE_BUILD_RPATH})
foreach(library IN LISTS TROUPE_GCC_RUNTIME)
  troupe_gcc_file(${library} found)
  file(CREATE_LINK "${found}" ${CMAKE_BUILD_RPATH}/${library} SYMBOLIC)
endforeach()

find_program(CCACHE ccache)
if(CCACHE)
  # ccache leaves out units with a precompiled header unless it is told this.
  set(CMAKE_CXX_COMPILER_LAUNCHER env CCACHE_SLOPPINESS=pch_defines,time_macros ${CCACHE} CACHE STRING "" FORCE)
endif()

find_program(MOLD mold)
find_program(LLD ld.lld)
if(MOLD AND NOT CMAKE_EXE_LINKER_FLAGS MATCHES "-fuse-ld=")
  add_link_options(-fuse-ld=mold)
  # Debian 13's mold cannot read the linker script by which GCC adds libatomic. Nothing needs that library.
  add_link_options($<$<CXX_COMPILER_ID:GNU>:-fno-link-libatomic>)
elseif(LLD)
  add_link_options(-fuse-ld=lld)
endif()

if(TROUPE_WERROR)
  add_compile_options(-Wall -Wextra -Werror)
else()
  add_compile_options(-w) # the analyses for warnings take time
endif()
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # For the largest units: g++ collects its garbage from 1 GB on at each quarter more, not at each doubling.
  set(TROUPE_LESS_MEMORY --param=ggc-min-heapsize=800000 --param=ggc-min-expand=25)
endif()
# clang's quick code generator takes a third less time. Inlining only what makes the code smaller halves the rest.
# Debian 13's ccache parts a plain -mllvm from its argument.
# That generator drops some of the marks of a variable's lifetime, so variables must not share their stack slots.
set(TROUPE_QUICK_CLANG -fast-isel -no-stack-coloring -optimize-regalloc=0 -inline-threshold=0 -inlinehint-threshold=0)
list(TRANSFORM TROUPE_QUICK_CLANG PREPEND "SHELL:-Xclang -mllvm -Xclang ")
list(APPEND TROUPE_QUICK_CLANG -fno-unroll-loops)
if(TROUPE_SANITIZE)
  add_compile_options(-fsanitize=${TROUPE_SANITIZE} -fno-omit-frame-pointer -g1)
  add_link_options(-fsanitize=${TROUPE_SANITIZE})
  if(TROUPE_SANITIZE MATCHES "undefined")
    add_compile_options(-fno-sanitize-recover=undefined)
  endif()
  if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang" AND TROUPE_SANITIZE MATCHES "^(address|thread)")
    add_compile_options(-fsanitize-ignorelist=${PROJECT_SOURCE_DIR}/cmake/unchecked.txt)
    add_compile_options(${TROUPE_QUICK_CLANG}) # each copy of an inlined function would have its checks again
    # The checks' tables are full of addresses, which each of thousands of starts would have to relocate.
    add_link_options($<$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>:-no-pie>)
    if(TROUPE_SANITIZE MATCHES "^address")
      add_compile_options(-fsanitize-address-outline-instrumentation)
    endif()
  endif()
endif()
if(TROUPE_FUZZ)
  # The libraries tell libFuzzer what an input reaches; its own main comes with a fuzzer's link.
  add_compile_options(-fsanitize=fuzzer-no-link
                      -fsanitize-coverage-ignorelist=${PROJECT_SOURCE_DIR}/cmake/unchecked.txt)
endif()
# Stacks and profiles need only the table of symbols. For lines too: -DCMAKE_CXX_FLAGS=-g1.
set(CMAKE_CXX_FLAGS_RELEASE "-O2 -fno-plt")
set(TROUPE_TEST_OPTIONS -O0)
if(NOT CMAKE_BUILD_TYPE STREQUAL Search)
  set(TROUPE_SEARCH_OPTIONS -O1)
endif()
if(CMAKE_BUILD_TYPE STREQUAL Quick)
  add_compile_options(-O1 ${TROUPE_QUICK_CLANG})
  add_compile_definitions(TROUPE_QUICK_BUILD)
  set(TROUPE_COLD_OPTIONS -O0) # for the cold groups of groups.cmake
endif()
if(CMAKE_BUILD_TYPE STREQUAL Release)
  # Some compilers define _FORTIFY_SOURCE themselves.
  add_compile_options(-fstack-protector-strong -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2)
  add_link_options(LINKER:-z,relro LINKER:-z,now)
  set(TROUPE_TEST_OPTIONS -Og -fno-stack-protector)
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    # g++ compiles faster at -Og than at -O0, but cannot tell there what is initialized.
    list(APPEND TROUPE_TEST_OPTIONS -Wno-maybe-uninitialized)
  endif()
endif()
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
  # g++ clears a routing::message by `rep stos`, which is slow to start, for each message.
  add_compile_options($<$<CONFIG:Release>:-mmemset-strategy=vector_loop:256:noalign,libcall:-1:noalign>)
endif()
set(THREADS_PREFER_PTHREAD_FLAG ON)
find_package(Threads REQUIRED)
