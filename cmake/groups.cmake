# The units of a release, quick or sanitizer build. Each unit instantiates the templates of CAF and of the standard library again, so
# folders that use the same ones share a unit. The compiler has to stay below 2.2 GiB for each.
#
# A folder that no group names belongs to the group of its parent folder. A group lies within one library or program.
# Ninja starts a library's units in this order: the longest first, so that no core idles at the end.

# troupe_group(NAME FOLDER...). In test/actors, the first word of a file's name counts as a folder.
macro(troupe_group name)
  list(APPEND TROUPE_GROUPS ${name})
  foreach(folder ${ARGN})
    set(TROUPE_GROUP_OF_${folder} ${name})
  endforeach()
endmacro()

set(js actors/jetstream)
if(TROUPE_SANITIZE)
  # Three, so that two cores share the work and an edit compiles a third of it.
  troupe_group(jetstream ${js})
  troupe_group(clients actors/session actors/reactor actors/routing actors/links actors/cluster actors/gateway actors/leaf)
  troupe_group(services actors)
  unset(js)
  return()
endif()

troupe_group(clients actors/session actors/reactor actors/routing)
troupe_group(links actors/links actors/cluster actors/gateway actors/leaf)
troupe_group(jetstream_control ${js}/manager ${js}/meta ${js}/members)
troupe_group(jetstream_stream ${js}/stream ${js}/commit ${js}/space ${js}/requests ${js}/consumer ${js}/source
             ${js}/cold)
troupe_group(node actors/node)
troupe_group(services actors)
troupe_group(mqtt actors/mqtt)
troupe_group(jetstream_replica ${js}/replica ${js}/handover ${js}/repair ${js}/report actors/raft)
troupe_group(jetstream_tools ${js})
troupe_group(http http)
troupe_group(storage storage)
troupe_group(config config)
troupe_group(protocol_documents protocol/jetstream protocol/auth protocol/json)
troupe_group(protocol protocol)
# These take a hundredth of a busy server's time, so a quick build does not optimize them.
set(TROUPE_COLD_GROUPS jetstream_control jetstream_tools node http config main)
if(TROUPE_COLD_OPTIONS)
  # Last, since the linker keeps the first copy of an inline function.
  list(REMOVE_ITEM TROUPE_GROUPS ${TROUPE_COLD_GROUPS})
  list(APPEND TROUPE_GROUPS ${TROUPE_COLD_GROUPS})
endif()

set(tests test/actors)
troupe_group(test_clients ${tests}/session ${tests}/reactor ${tests}/rate)
troupe_group(test_links ${tests}/routing ${tests}/cluster ${tests}/gateway ${tests}/leaf ${tests}/links)
troupe_group(test_jetstream ${tests}/stream ${tests}/consumer ${tests}/meta ${tests}/replica ${tests}/raft
             ${tests}/migrate ${tests}/mqtt)
troupe_group(test_services ${tests})
troupe_group(test_protocol test/protocol)
unset(js)
unset(tests)
