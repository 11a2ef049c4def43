# Which mode of deploy/test runs which of the tests that start servers. A test in no list gets the label `broad`:
# CI runs it on the release build, and only --all under the sanitizers.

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

# Only --all: long searches, and further variants of features that CI covers.
troupe_list(TROUPE_THOROUGH wire
  account_trees import_cluster import_compares replicas_forming replicas_servers migrate storms leaf_mixed healthy_long
  replicated.stream_rules replicated.stream_differential replicated.consumers_alike replicated.consumers_large
  replicated.mirrors replicated.feature_flags replicated.reload_jetstream replicated.jetstream_accounts
  replicated.jetstream_api replicated.consumers_push)
troupe_list(TROUPE_THOROUGH wire replicas_volumes)
troupe_list(TROUPE_THOROUGH wire import_crash migrate_kills)
troupe_list(TROUPE_THOROUGH wire lanes_long mqtt_long)
troupe_list(TROUPE_THOROUGH wire ml_dsa)
troupe_list(TROUPE_THOROUGH wire cold_seaweed)
troupe_list(TROUPE_THOROUGH wire admin_tools_build nsc nsc_manual varz_files differential_live)
troupe_list(TROUPE_THOROUGH wire ocsp_links)
troupe_list(TROUPE_THOROUGH wire tokens_keycloak tokens_kubernetes ui_login)
troupe_list(TROUPE_THOROUGH service alerts package power_cuts scenes)
troupe_list(TROUPE_THOROUGH clients tools scenes browser replicas backup_long cold_short cold_long)
troupe_list(TROUPE_THOROUGH deploy disks faults helm jepsen jetstream operations sick super_cluster troubles)
troupe_list(TROUPE_THOROUGH clients examples)
troupe_list(TROUPE_THOROUGH deploy container)
troupe_list(TROUPE_THOROUGH soak mixed_load connections_10k)

# --sanitizers, under the address sanitizer: hostile input, links, stores, replicas, stops.
troupe_list(TROUPE_SANITIZED_address wire
  parser headers line_words monitor_requests proxy_protocol websocket
  cluster_hostile gateway_hostile leaf_hostile monitor_hostile mqtt_hostile cluster_compression leaf_routing
  attacks store_files reload_links levels
  jetstream consumers mirrors backup disk_faults store_kill replicas_failover private_subjects mqtt_session_ends
  mqtt_store stop failures supervision lanes lanes_streams tokens own_consumers role_inboxes audit monitor_tickets drafts)

# --sanitizers, under the thread sanitizer: links, replicas, backups, MQTT takeovers, lanes.
troupe_list(TROUPE_SANITIZED_thread wire link_actors topologies replica_log backup mqtt_cluster_takeovers tokens_oidc
  lanes lanes_streams)

# These run once more with 16 reactors, as wire.reactors16.NAME: the shards then share their interest, and start on demand.
# The second list does so under the thread sanitizer, in --sanitizers and --all.
set(TROUPE_REACTORS16 queue headers accounts jetstream consumers_push cluster_queues leaf_routing replicas mqtt_retained role_inboxes)
set(TROUPE_REACTORS16_thread queue jetstream replica_log)
troupe_list(TROUPE_QUICK wire many_reactors reactors16.queue reactors16.jetstream)
troupe_list(TROUPE_SANITIZED_thread wire many_reactors)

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

# Labels the tests of the current folder, in a build without sanitizer.
function(troupe_select_tests)
  get_directory_property(tests TESTS)
  set_property(GLOBAL APPEND PROPERTY TROUPE_SELECTED ${tests})
  foreach(test IN LISTS tests)
    if(test IN_LIST TROUPE_THOROUGH)
      set_property(TEST ${test} APPEND PROPERTY LABELS thorough)
    elseif(NOT test IN_LIST TROUPE_QUICK)
      set_property(TEST ${test} APPEND PROPERTY LABELS broad)
    endif()
    if(test IN_LIST TROUPE_SERIAL)
      set_property(TEST ${test} PROPERTY RUN_SERIAL ON)
    endif()
  endforeach()
endfunction()

# A renamed module must not drop out of a mode unnoticed.
function(troupe_check_selection)
  get_property(known GLOBAL PROPERTY TROUPE_SELECTED)
  set(unknown ${TROUPE_QUICK} ${TROUPE_THOROUGH} ${TROUPE_SANITIZED_address} ${TROUPE_SANITIZED_thread} ${TROUPE_SERIAL})
  list(REMOVE_ITEM unknown ${known})
  if(unknown)
    message(FATAL_ERROR "test/selection.cmake names tests that do not exist: ${unknown}")
  endif()
endfunction()
