# What `cmake --install` puts under its prefix: the server, the libraries that differ from one Linux to the next, the
# systemd unit, manual pages and completions. install_tools.cmake adds the tools for clusters and the manual.
#
# The component `portable` is for archives: also the libraries that a distribution keeps secure itself.
# The component `gcc_runtime` is part of every installation; the image takes it alone.
set(private lib/troupe) # what the server finds beside itself

# RPATH and not RUNPATH, so that the libraries find each other there too.
# The build folder gets the same RPATH. CMake would otherwise pad it with empty entries, and the loader reads
# those as the current folder.
set_target_properties(troupe PROPERTIES INSTALL_RPATH "$ORIGIN/../${private};$ORIGIN/gcc_runtime" BUILD_WITH_INSTALL_RPATH ON)
target_link_options(troupe PRIVATE -Wl,--disable-new-dtags)
add_dependencies(troupe troupe_manual_pages)

install(TARGETS troupe RUNTIME_DEPENDENCY_SET libraries DESTINATION bin)
# gcc_runtime, and a folder that the compiler may add to the RPATH, serve only the build folder.
install(CODE "
  file(RPATH_SET FILE \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/bin/troupe\" NEW_RPATH \"\\$ORIGIN/../${private}\")")

foreach(library IN LISTS TROUPE_GCC_RUNTIME)
  troupe_gcc_file(${library} found)
  install(FILES "${found}" DESTINATION ${private} RENAME ${library} COMPONENT gcc_runtime)
endforeach()
install(RUNTIME_DEPENDENCY_SET libraries DESTINATION ${private}
        PRE_INCLUDE_REGEXES "libcaf_" "libsimdjson[.]" "libsodium[.]" "libxxhash[.]"
                            "libcjose[.]" "libjansson[.]"
        PRE_EXCLUDE_REGEXES ".*")
# All but GCC's runtime, and the C library, which comes with its loader.
set(given "ld-linux" "linux-vdso" "lib(c|m|pthread|dl|rt|resolv|gcc_s|stdc[+][+])[.]so")
install(RUNTIME_DEPENDENCY_SET libraries DESTINATION ${private} COMPONENT portable EXCLUDE_FROM_ALL
        PRE_EXCLUDE_REGEXES ${given})

# On PATH, this folder serves tools that start `nats-server`.
install(CODE "
  set(folder \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/${private}/bin\")
  file(MAKE_DIRECTORY \"\${folder}\")
  file(CREATE_LINK ../../../bin/troupe \"\${folder}/nats-server\" SYMBOLIC)")
install(CODE "
  file(READ \"${PROJECT_SOURCE_DIR}/deploy/troupe.service\" unit)
  string(REPLACE /usr/local/bin \"\${CMAKE_INSTALL_PREFIX}/bin\" unit \"\${unit}\")
  file(WRITE \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/lib/systemd/system/troupe.service\" \"\${unit}\")")

install(SCRIPT ${PROJECT_SOURCE_DIR}/cmake/install_tools.cmake)
# troupe-faults preloads this into any server, so it takes none of the project's flags, such as a sanitizer's.
set(clock_source ${PROJECT_SOURCE_DIR}/deploy/lib/faults/wrong_clock.c)
set(clock_library ${PROJECT_BINARY_DIR}/wrong_clock.so)
add_custom_command(OUTPUT ${clock_library} DEPENDS ${clock_source} VERBATIM
  COMMAND ${CMAKE_CXX_COMPILER} -shared -fPIC -Wl,--as-needed -o ${clock_library} -x c ${clock_source})
add_custom_target(troupe_wrong_clock DEPENDS ${clock_library})
add_dependencies(troupe troupe_wrong_clock)
install(FILES ${clock_library} DESTINATION ${private}/tools/lib/faults)

set(manual ${PROJECT_BINARY_DIR}/config/manual)
install(FILES ${manual}/troupe.1 DESTINATION share/man/man1)
install(FILES ${manual}/troupe.conf.5 DESTINATION share/man/man5)
install(FILES ${manual}/troupe.bash DESTINATION share/bash-completion/completions RENAME troupe)
install(FILES ${manual}/_troupe DESTINATION share/zsh/site-functions)
