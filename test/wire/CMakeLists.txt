# The wire tests: one ctest entry per module, so that ctest -j runs them side by side (all ports are ephemeral).
# Each file test_*.py is one; run by hand: test/wire/run --server PATH [-k FILTER].

file(GLOB wire_modules CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/test_*.py)
foreach(path IN LISTS wire_modules)
  get_filename_component(module ${path} NAME_WE)
  string(REPLACE "test_" "" name ${module})
  add_test(NAME wire.${name}
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/run --server $<TARGET_FILE:troupe> -m ${module})
  set_tests_properties(wire.${name} PROPERTIES TIMEOUT 600 LABELS wire SKIP_RETURN_CODE 77)
  troupe_after_go_server(wire.${name} ${path})
endforeach()

# The JetStream modules once more, on three nodes with three replicas. Left out are those about one server's
# pages or files: jetstream_monitor (see replica_pages), disk_faults, unreadable and store_*.
set(replicated confinement role_guard role_inboxes jetstream jetstream_api jetstream_accounts stream_publishing consumers consumers_push backup
    stream_rules stream_differential consumers_alike consumers_large mirrors feature_flags reload_jetstream cold_options)
foreach(name IN LISTS replicated)
  add_test(NAME wire.replicated.${name}
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/run --server $<TARGET_FILE:troupe> -m test_${name} --replicated)
  set_tests_properties(wire.replicated.${name} PROPERTIES
                       TIMEOUT 600 LABELS wire SKIP_RETURN_CODE 77)
  troupe_after_go_server(wire.replicated.${name} ${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py)
endforeach()

foreach(name IN LISTS TROUPE_REACTORS16)
  add_test(NAME wire.reactors16.${name}
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/run --server $<TARGET_FILE:troupe> -m test_${name} --reactors 16)
  set_tests_properties(wire.reactors16.${name} PROPERTIES
                       TIMEOUT 600 LABELS wire SKIP_RETURN_CODE 77)
  troupe_after_go_server(wire.reactors16.${name} ${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py)
endforeach()

# The Go programs that only `--long outside` needs, built outside of their tests' time limits.
add_test(NAME wire.admin_tools_build WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}
  COMMAND ${Python3_EXECUTABLE} -B -c "from harness import peer; exit(0 if peer.nsc_tool() and peer.nats_top() else 77)")
set_tests_properties(wire.admin_tools_build PROPERTIES TIMEOUT 1200 LABELS wire SKIP_RETURN_CODE 77 COST 1000)
set_property(TEST wire.nsc wire.nsc_manual APPEND PROPERTY DEPENDS wire.go_server_build wire.admin_tools_build)

# One migration, for the modes without wire.migrate.
add_test(NAME wire.migrate_once
  COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/run --server $<TARGET_FILE:troupe> -m test_migrate -k both_sides_are_equal)
set_tests_properties(wire.migrate_once PROPERTIES TIMEOUT 600 LABELS wire SKIP_RETURN_CODE 77)
troupe_after_go_server(wire.migrate_once ${CMAKE_CURRENT_SOURCE_DIR}/test_migrate.py)

# Crashes on both ways from nats-server, for the modes without wire.migrate_kills and wire.import_crash.
add_test(NAME wire.move_crashes
  COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/run --server $<TARGET_FILE:troupe> -m test_migrate_kills -m test_import_crash
          -k copier_dies_at_subjects -k RecentCluster)
set_tests_properties(wire.move_crashes PROPERTIES TIMEOUT 600 LABELS wire SKIP_RETURN_CODE 77)
troupe_after_go_server(wire.move_crashes ${CMAKE_CURRENT_SOURCE_DIR}/test_migrate_kills.py)
set_tests_properties(wire.migrate_kills PROPERTIES TIMEOUT 1800) # most cases wait for a lease

# Longer than any problem waits before it shows.
add_test(NAME wire.healthy_long
  COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/run --server $<TARGET_FILE:troupe> -m test_healthy)
set_tests_properties(wire.healthy_long PROPERTIES TIMEOUT 600 LABELS wire SKIP_RETURN_CODE 77
                     ENVIRONMENT TROUPE_HEALTHY_SECONDS=65)

# These watch short timers, so each takes two of ctest's slots. They start first, or they would get them only at the end.
set_tests_properties(wire.slow wire.ping wire.healthy PROPERTIES PROCESSORS 2 COST 2000)
set_tests_properties(wire.ml_dsa PROPERTIES TIMEOUT 1800) # the first run builds its own nats-server
set_tests_properties(wire.tokens_keycloak PROPERTIES TIMEOUT 1500) # Keycloak's start takes minutes of CPU

add_test(NAME soak.connections_10k
  COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/soak_10k.py --server $<TARGET_FILE:troupe>)
set_tests_properties(soak.connections_10k PROPERTIES TIMEOUT 300 LABELS soak SKIP_RETURN_CODE 77 RUN_SERIAL ON)

# For `run --delays`, by hand.
if(NOT TROUPE_SANITIZE)
  add_library(delays MODULE delays/delays.cpp)
  set_target_properties(delays PROPERTIES PREFIX "")
endif()
