# Which mode of deploy/test runs which test, on which build. A mode builds the target for_MODE, and runs the tests with the
# label MODE. CI runs each test that no list here names.
set(TROUPE_MODES quick ci threads fuzz seeds outside scenes)
foreach(mode IN LISTS TROUPE_MODES)
  add_custom_target(for_${mode})
endforeach()

# The modes that run this build's unit tests, simulation, corpora and server.
if(TROUPE_FUZZ)
  set(TROUPE_SIMULATION_MODES fuzz)
  set(TROUPE_CORPUS_MODES fuzz)
elseif(TROUPE_SANITIZE MATCHES "^address")
  set(TROUPE_UNIT_MODES ci)
  set(TROUPE_CORPUS_MODES ci)
  set(TROUPE_SERVER_MODES ci)
elseif(TROUPE_SANITIZE)
  set(TROUPE_UNIT_MODES threads)
  set(TROUPE_SERVER_MODES threads)
else()
  set(TROUPE_UNIT_MODES seeds) # under a sanitizer, their random searches make only a tenth of the rounds
  set(TROUPE_SIMULATION_MODES ci seeds)
  set(TROUPE_SERVER_MODES quick ci seeds outside scenes)
endif()

# troupe_build_for(MODES TARGET...) lets each of the modes build the targets.
function(troupe_build_for modes)
  foreach(mode IN LISTS modes)
    add_dependencies(for_${mode} ${ARGN})
  endforeach()
endfunction()

# troupe_list(LIST SUITE NAME...) appends SUITE.NAME to the list.
function(troupe_list list suite)
  list(TRANSFORM ARGN PREPEND ${suite}.)
  set(${list} ${${list}} ${ARGN} PARENT_SCOPE)
endfunction()

# Plain deploy/test: some modules for each part of the product. They have to pass on a busy machine.
troupe_list(TROUPE_QUICK wire
  connect info ops headers parser queue limits pacing rate_limits message_trace lifecycle stop failures
  cli config_files logging reload reload_accounts
  accounts permissions role_guard role_borders role_logins operator jwt_exchange callout mapped_users tls_map ocsp websocket proxies
  monitor backlogs metrics paging system profile monitor_login audit ui
  cluster cluster_compression cluster_queues gateway_routing leaf_routing topologies
  jetstream jetstream_api jetstream_accounts stream_publishing consumers mirrors jobs
  store_default store_files store_kill store_import disk_faults backup backup_command backup_status backup_owner
  replicas replica_format replica_log replicated.jetstream levels floor migrate_once
  mqtt mqtt5 mqtt_sessions mqtt_retained mqtt_store mqtt_cluster)
troupe_list(TROUPE_QUICK wire cold cold_format cold_options)
troupe_list(TROUPE_QUICK service build log secrets unit)
troupe_list(TROUPE_QUICK clients node python)
troupe_list(TROUPE_QUICK deploy checkers expectations cluster schedule service)
troupe_list(TROUPE_QUICK soak verdict)
list(APPEND TROUPE_QUICK "tidy: sizes" "tidy: manual_size" "tidy: includes" "tidy: layout" "tidy: words" "tidy: parity")

# --long seeds: long searches, and further variants of features that CI covers.
troupe_list(TROUPE_LONG_seeds wire
  account_trees import_cluster import_compares replicas_forming replicas_servers leaf_mixed healthy_long lanes_long mqtt_long
  ocsp_links varz_files)

# --long outside: other people's programs, the packages, and the previous release.
troupe_list(TROUPE_LONG_outside wire
  ml_dsa cold_seaweed admin_tools_build nsc nsc_manual differential_live tokens_keycloak tokens_kubernetes ui_login migrate)
troupe_list(TROUPE_LONG_outside service alerts package)
troupe_list(TROUPE_LONG_outside clients tools browser examples)
troupe_list(TROUPE_LONG_outside deploy helm container)
list(APPEND TROUPE_LONG_outside "tidy: headers")

# --long scenes: large data, long load, crashes and the fault scenarios.
troupe_list(TROUPE_LONG_scenes wire replicas_volumes storms import_crash migrate_kills)
troupe_list(TROUPE_LONG_scenes service power_cuts scenes)
troupe_list(TROUPE_LONG_scenes clients scenes replicas backup_long cold_short cold_long)
troupe_list(TROUPE_LONG_scenes deploy disks faults jepsen jetstream operations sick super_cluster troubles)
troupe_list(TROUPE_LONG_scenes soak mixed_load connections_10k)

# CI runs these on the server with the address sanitizer: hostile input, links, stores, replicas, stops.
# --long seeds runs them on the release, since some of their cases need that.
troupe_list(TROUPE_SANITIZED_address wire
  parser headers line_words monitor_requests proxy_protocol websocket
  cluster_hostile gateway_hostile leaf_hostile monitor_hostile mqtt_hostile cluster_compression leaf_routing
  attacks store_files reload_links levels
  jetstream consumers mirrors backup disk_faults store_kill replicas_failover private_subjects mqtt_session_ends
  mqtt_store stop floor supervision lanes lanes_streams tokens own_consumers role_inboxes audit monitor_tickets drafts)

# --long threads runs these on the server with the thread sanitizer: all work that crosses reactors or lanes.
troupe_list(TROUPE_SANITIZED_thread wire
  causality many_reactors link_actors topologies cluster_queues gateway_routing leaf_routing
  lifecycle stop supervision reload reload_links reload_tls tls callout tokens_oidc monitor logging
  lanes lanes_streams lanes_cold jetstream consumers long_streams cold backup
  replica_log replicas_failover replicas_repair mqtt_store mqtt_cluster_takeovers)

# These run once more with 16 reactors, as wire.reactors16.NAME: the shards then share their interest, and start on demand.
# The second list does so under the thread sanitizer, in --long threads.
set(TROUPE_REACTORS16 queue headers accounts jetstream consumers_push cluster_queues leaf_routing replicas mqtt_retained role_inboxes)
set(TROUPE_REACTORS16_thread queue jetstream replica_log)
troupe_list(TROUPE_QUICK wire many_reactors reactors16.queue reactors16.jetstream)

# These need a free core. A relay ends after 25 ms without a message; the clients of a storm give up after 1 s.
troupe_list(TROUPE_SERIAL wire replicas_handover storms)
# A draft needs more than 2 MiB/s to fill up, and ends when a voter seems to be down.
troupe_list(TROUPE_SERIAL wire drafts)
# In the storm, the client libraries time out if their logins with TLS and bcrypt wait for a core.
troupe_list(TROUPE_SERIAL clients scenes)
# `nsc pull` waits only 1 s for its answers.
troupe_list(TROUPE_SERIAL wire nsc nsc_manual)
# One call that is a second late fails `full_service_within`.
troupe_list(TROUPE_SERIAL deploy random sick)

# Sets `result` to the modes that run a test on the build without a sanitizer.
function(troupe_modes_of test result)
  set(modes ci)
  # CI has three of the variants with replicas or 16 reactors: those of plain deploy/test.
  if(test IN_LIST TROUPE_SANITIZED_address OR (test MATCHES "^wire\\.(replicated|reactors16)\\." AND NOT test IN_LIST TROUPE_QUICK))
    set(modes seeds)
  elseif(test MATCHES "^releases\\.")
    set(modes outside)
  endif()
  foreach(part seeds outside scenes)
    if(test IN_LIST TROUPE_LONG_${part})
      set(modes ${part})
    endif()
  endforeach()
  if(test IN_LIST TROUPE_QUICK)
    list(APPEND modes quick)
  endif()
  set(${result} ${modes} PARENT_SCOPE)
endfunction()

# Labels the tests of a folder, in a build without a sanitizer.
function(troupe_select_tests folder)
  get_directory_property(tests DIRECTORY ${folder} TESTS)
  set_property(GLOBAL APPEND PROPERTY TROUPE_SELECTED ${tests})
  foreach(test IN LISTS tests)
    troupe_modes_of(${test} modes)
    set_property(TEST ${test} DIRECTORY ${folder} APPEND PROPERTY LABELS ${modes})
    if(test IN_LIST TROUPE_SERIAL)
      set_property(TEST ${test} DIRECTORY ${folder} PROPERTY RUN_SERIAL ON)
    endif()
  endforeach()
endfunction()

# A renamed module must not drop out of a mode unnoticed.
function(troupe_check_selection)
  get_property(known GLOBAL PROPERTY TROUPE_SELECTED)
  set(unknown ${TROUPE_QUICK} ${TROUPE_LONG_seeds} ${TROUPE_LONG_outside} ${TROUPE_LONG_scenes}
              ${TROUPE_SANITIZED_address} ${TROUPE_SANITIZED_thread} ${TROUPE_SERIAL})
  list(REMOVE_ITEM unknown ${known})
  if(unknown)
    message(FATAL_ERROR "test/selection.cmake names tests that do not exist: ${unknown}")
  endif()
endfunction()
